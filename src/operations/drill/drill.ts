import { nodesOf } from '../../desired/nodes.ts';
import { asKeelsonError } from '../../model/errors.ts';
import { revisionBump } from '../../steps/etcd/bring-data.ts';
import type { BackupContents } from '../backup/verify.ts';
import type { Programs } from '../backup-copy/place.ts';
import { Refused } from '../backup-copy/resources.ts';
import { Broken, type CopyRequest, type Serving, withCopy, withEtcdCopy } from '../backup-copy/serve.ts';
import type { Context, OpenOptions } from '../open/context.ts';
import { shareVault } from '../vault/share.ts';
import { type Fetched, fetchForDrill } from './fetch.ts';
import { readAll } from './read-all.ts';
import { type DrillFindings, type DrillReport, failureIn, type NotTested } from './report.ts';
import { scratchFolder } from './scratch.ts';

const TELL_MS = 10_000;
const NOTHING: DrillFindings = { objects: 0, counts: {}, unread: [], notTested: [] };

export interface DrillRequest extends Pick<CopyRequest, 'note' | 'signal'> {
  /** A file, a name on the targets, or `latest`. */
  backup: string;
}

/**
 * Restores a backup in isolation on one machine, reads all of it, and records the result in the vault. Changes nothing in the live cluster. Rejects, and records
 * nothing, if the drill cannot take place: no machine has the memory, for example.
 */
export async function drillBackup(context: Context, options: OpenOptions, request: DrillRequest): Promise<DrillReport> {
  const { vault } = context.ports;
  // This rejects if the vault is absent or sealed, before anything is downloaded.
  await vault.encryptionKeys();
  const fetch = (folder: string) => fetchForDrill(context, options, { ...request, named: request.backup, folder });
  const report = await drill(context, fetch, request);
  const { at, backup, seconds, objects, copy, notTested, passed, unread } = report;
  const record = { at, backup: backup.name, seconds: seconds.total, objects: objects || (copy?.keys ?? 0) };
  await vault
    .recordDrill({ ...record, notTested: notTested.length, ...(!passed && { failure: failureIn(unread) }) })
    .then(() => shareVault(context, 'backup drill', request.note))
    .catch((error: unknown) =>
      request.note(`Warning: the vault has not recorded this drill: ${asKeelsonError(error).message}`),
    );
  return report;
}

/** Drills the backup that `fetch` provides. With `next`, the copy runs those programs instead of the cluster's. */
export async function drill(
  context: Context,
  fetch: (folder: string) => Promise<Fetched>,
  { note, signal, next }: Pick<CopyRequest, 'note' | 'signal'> & { next?: Programs },
): Promise<DrillReport> {
  const { clock } = context.ports;
  await using folder = await scratchFolder();
  const began = clock.monotonicMs();
  const { name, backup, targets, ...ofTargets } = await fetch(folder.path);
  const fetched = clock.monotonicMs();
  const tried: Tried = backup === null ? NOTHING : await restoreAndRead(context, backup, { note, signal }, next);
  const { served = clock.monotonicMs(), read = served, copy, ...found } = tried;
  const now = clock.now();
  const unread = [...ofTargets.unread, ...found.unread];
  return {
    cluster: context.config.metadata.name,
    at: now.toISOString(),
    passed: unread.length === 0,
    backup: { name, ...(backup !== null && described(backup, now)) },
    targets,
    ...(copy !== undefined && { copy }),
    seconds: {
      fetch: seconds(fetched - began),
      restore: seconds(served - fetched),
      read: seconds(read - served),
      total: seconds(clock.monotonicMs() - began),
    },
    ...found,
    unread,
    notTested: [...ofTargets.notTested, ...found.notTested],
  };
}

/** `served` and `read` are the monotonic times at which the servers answered, and at which all was read. */
type Tried = DrillFindings & Pick<DrillReport, 'copy'> & { served?: number; read?: number };

async function restoreAndRead(
  context: Context,
  backup: BackupContents,
  { note, signal }: Pick<CopyRequest, 'note' | 'signal'>,
  next: Programs | undefined,
): Promise<Tried> {
  const { clock } = context.ports;
  const bump = revisionBump(Number(backup.revision), clock.now());
  const request = { file: backup.file, verified: backup, drill: { bump, ...(next && { next }) }, note, signal };
  const started = ({ host, images, keys }: Serving) => ({ copy: { host, images, keys }, served: clock.monotonicMs() });
  try {
    if (nodesOf(context.config).length === 0)
      return await withEtcdCopy(context, request, async (serving) => ({ ...NOTHING, ...started(serving) }));
    return await withCopy(context, request, async (client, signal, serving) => {
      const start = started(serving);
      note('reading every object');
      let told = start.served;
      const progress = (objects: number, resource: string): void => {
        if (clock.monotonicMs() < told + TELL_MS) return;
        told = clock.monotonicMs();
        note(`${objects} objects so far, now ${resource}`);
      };
      const get = (path: string, accept?: string) => client.get(path, signal, accept);
      const found = await readAll({ get, kms: serving.encryption.kms, progress });
      const notTested = [...found.notTested, ...keysOfMachines(serving.encryption.onlyOnMachines)];
      return { ...found, ...start, notTested, read: clock.monotonicMs() };
    });
  } catch (error) {
    if (!(error instanceof Broken || error instanceof Refused)) throw error;
    const { message: why, output } = error.toJSON();
    return {
      ...NOTHING,
      unread: [{ resource: 'backup', cause: 'other', why, ...(output !== undefined && { output }) }],
    };
  }
}

function keysOfMachines(path: string | null): readonly NotTested[] {
  const why = `the drill has used keys in ${path} that neither the vault nor the backup has; keep a copy of that file`;
  return path === null ? [] : [{ what: 'the loss of all control planes', because: 'machine-keys', why }];
}

function described({ createdAt, kubernetesVersion, etcdVersion, databaseBytes }: BackupContents, now: Date) {
  const ageSeconds = Math.max(0, Math.round((now.getTime() - Date.parse(createdAt)) / 1000));
  return { createdAt, ageSeconds, kubernetesVersion, etcdVersion, databaseBytes };
}

function seconds(ms: number): number {
  return Math.round(ms / 100) / 10;
}
