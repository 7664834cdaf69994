import { join } from 'node:path';
import { DATABASE_ALONE } from '../../desired/survivor.ts';
import type { Ports } from '../../engine/types.ts';
import type { View } from '../../facts/types.ts';
import { advise, putHostBack, run, runAgain } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import type { MemberStatus } from '../../ports/etcd-admin.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { survivorEndpoint } from '../../steps/etcd/survivor.ts';
import { backupIdentity } from '../../vault/backup.ts';
import { wantedRecipients } from '../../vault/recipients.ts';
import { laterLog } from './compare-raft-log.ts';
import {
  type BackupContext,
  type BackupReport,
  type BackupRequest,
  filesFor,
  noteOf,
  placeFor,
  writeBackup,
} from './create.ts';

/** Throws if etcd has a quorum. In that case the user should make a normal backup, which contains all data. */
export function refuseQuorum(view: View): void {
  const well = view.desired.members.find(({ host }) => memberHealth(view, host) === null);
  if (well === undefined) return;
  throw new KeelsonError(
    'usage',
    `--from-member is only for an etcd that has lost its quorum, but this etcd has a quorum: ${well.name} is healthy`,
    {
      action: 'Use keelson backup create instead, which saves all data.',
    },
  );
}

/** Returns the member with the most recent data. It queries the temporary etcd processes that run on copies of the members' data. */
export async function latestMember(
  ports: Pick<Ports, 'etcd'>,
  view: View,
  signal: AbortSignal,
): Promise<{ host: HostId; status: MemberStatus } | undefined> {
  const asked = view.desired.members.filter(({ host }) => !isUnreachable(view, host));
  const found = await Promise.all(
    asked.map(async ({ host }) => ({ host, status: await ports.etcd.status(survivorEndpoint(host), signal) })),
  );
  const copies = found
    .flatMap(({ host, status }) => (status.is === 'ok' ? [{ host, status: status.value }] : []))
    .toSorted((a, b) => laterLog(a.status, b.status));
  // A database that is read alone has a new log, so only its revision tells how recent it is.
  const alone = copies.filter(({ status }) => status.clusterId === DATABASE_ALONE);
  const whole = copies.filter((copy) => !alone.includes(copy)).slice(0, 1);
  if (alone.length === 0) return whole[0];
  const ranked = await Promise.all(
    [...whole, ...alone].map(async (copy) => ({ copy, revision: Number(await revisionOn(ports, copy.host, signal)) })),
  );
  // An empty database has revision 1.
  return ranked.filter(({ revision }) => revision > 1).toSorted((a, b) => b.revision - a.revision)[0]?.copy;
}

async function revisionOn({ etcd }: Pick<Ports, 'etcd'>, host: HostId, signal: AbortSignal): Promise<string> {
  const read = await etcd.get(survivorEndpoint(host), 'keelson/cluster', signal, { linearizable: false });
  if (read.is === 'failed') throw unreadCopy(host);
  return read.value.revision;
}

function unreadCopy(host: HostId): KeelsonError {
  return new KeelsonError('backup.member', `keelson cannot read the copy of etcd’s data on ${host}`, { host });
}

/** Returns the error for the case that {@link latestMember} finds no member. */
export function noReadableData(view: View): KeelsonError {
  const unlisted = view.desired.leaving.find(({ host }) => !isUnreachable(view, host) && holdsData(view, host));
  const holders = view.desired.members.flatMap(({ host }) => (holdsData(view, host) ? [host] : []));
  const backup = run('restore', 'FILE');
  const advice =
    unlisted !== undefined
      ? advise`${putHostBack(unlisted.host)}, then ${runAgain}: that machine still has data.`
      : holders.length > 0
        ? advise`Keep ${view.desired.config.spec.etcd.dataDir} on ${joinWords(holders)} as it is. If the reason above lies in the machine, the same command reads the data once that is repaired. If the data itself is damaged, ${backup}.`
        : advise`Only a backup can bring the data back: ${backup}.`;
  return new KeelsonError('backup.member', 'no machine in cluster.yaml has readable etcd data', advice);
}

/**
 * Makes a backup from the member with the most recent Raft log. The data comes from a temporary etcd that runs on a copy of this member's data. Writes that had
 * reached only the lost members are missing. The last writes in the backup may never have been acknowledged to a client.
 */
export async function backupFromMember(
  context: BackupContext,
  view: View,
  { folder = '.', ...request }: Pick<BackupRequest, 'configuration' | 'onProgress'> & { folder?: string },
  signal: AbortSignal,
): Promise<BackupReport> {
  const { ports, subject, identityFile } = context;
  const { config } = subject;
  const { facts } = view;
  if (facts.vault.is !== 'known' || facts.vault.value.is !== 'open')
    throw new KeelsonError(
      'vault.absent',
      'keelson needs the vault to connect to etcd, but the vault is missing or cannot be decrypted',
      {
        action:
          'Check that you are in the right directory, and give your age identity with --identity FILE. If the vault is lost, restore its directory from a backup.',
      },
    );
  const best = await latestMember(ports, view, signal);
  if (best === undefined) throw noReadableData(view);
  const revision = await revisionOn(ports, best.host, signal);
  const snapshot = await ports.etcd.snapshot(survivorEndpoint(best.host), signal);
  if (snapshot.is === 'failed') throw unreadCopy(best.host);
  const at = ports.clock.now().toISOString();
  const { identity, sealsFor } = facts.vault.value;
  const { version: etcdVersion } = best.status;
  const given = { createdAt: at, member: best.host, etcdVersion, revision };
  const note = noteOf(subject, view, identity, given);
  const time = at.slice(0, 19).replace(/\D/g, '');
  const out = join(folder, `${config.metadata.name}-from-${best.host}-${time}.backup`);
  const recipients = sealsFor ?? wantedRecipients(await backupIdentity(identityFile), config.spec.vault.recipients);
  const file = await placeFor({ out, force: false }, config.metadata.name, at);
  const parts = {
    ...request,
    note,
    snapshot: snapshot.value,
    recipients,
    onProgress: request.onProgress,
    ...(await filesFor(context)),
  };
  return { ...(await writeBackup(file, parts, signal)), partial: true };
}
