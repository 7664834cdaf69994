import { KeelsonError } from '../model/errors.ts';
import type { RunEvent } from '../model/events.ts';
import type { RunId } from '../model/ids.ts';
import type { Plan } from '../plan/types.ts';
import type { RunStamp } from '../ports/applies.ts';
import type { RunRecord, RunStore } from '../ports/run-store.ts';
import { createRunStore } from '../vault/run-store.ts';
import { journalFolder } from './etcd-cluster/folder.ts';
import { readEtcdCluster } from './etcd-cluster/read.ts';
import { locate, type OpenOptions } from './open/context.ts';
import { isRunEvent } from './run/journal-event.ts';

export { type ProcessState, processStates } from './open/local.ts';
export type { RunRecord, RunStamp };

type Runs = Pick<RunStore<RunEvent, Plan>, 'list' | 'read'>;

/** Opens the journals of the configuration's cluster. Opens nothing else, and connects to no machine. */
export async function openRuns(options: OpenOptions): Promise<Runs> {
  const etcd = await readEtcdCluster(options);
  const folder = etcd === null ? (await locate(options)).vaultFolder : journalFolder({ config: etcd, ...options });
  return createRunStore<RunEvent, Plan>({ folder, isEvent: isRunEvent });
}

/** Returns who has last changed the cluster, from any computer. Undefined for an EtcdCluster, and if the vault does not say or cannot be opened. */
export async function readLastChange(options: OpenOptions): Promise<RunStamp | undefined> {
  if ((await readEtcdCluster(options)) !== null) return undefined;
  const [{ locateNewest }, { openVault }] = await Promise.all([
    import('./vault/with-vault.ts'),
    import('./open/ports.ts'),
  ]);
  const vault = openVault(await locateNewest(options));
  return vault.applies().then(
    ({ lastRun }) => lastRun,
    () => undefined,
  );
}

/** Returns the newest runs, newest first. A run with an unreadable journal has no events. */
export function listRuns(store: Runs, limit = Number.POSITIVE_INFINITY): Promise<readonly RunRecord<RunEvent>[]> {
  return mapRuns(store, { limit }, (record) => record);
}

/**
 * Calls `each` for the newest runs, newest first, and returns the results. Only one journal is in memory at a time, because a vault may have journals of many
 * years. `signal` stops the work between two journals.
 */
export async function mapRuns<T>(
  store: Runs,
  { limit = Number.POSITIVE_INFINITY, signal }: { limit?: number | undefined; signal?: AbortSignal },
  each: (record: RunRecord<RunEvent>) => T,
): Promise<readonly T[]> {
  const made: T[] = [];
  for (const id of (await store.list()).slice(0, limit)) {
    signal?.throwIfAborted();
    made.push(each(await readLeniently(store, id)));
  }
  return made;
}

async function readLeniently(store: Runs, run: RunId): Promise<RunRecord<RunEvent>> {
  try {
    return await store.read(run);
  } catch {
    return { run, events: [], torn: true, damagedLines: [] };
  }
}

/** Reads the journal of a run. `last` means the newest run. Rejects with `vault.run-unknown`. */
export async function readRun(store: Runs, id: string): Promise<RunRecord<RunEvent>> {
  if (id !== 'last') return store.read(id as RunId);
  const [newest] = await store.list();
  if (newest === undefined)
    throw new KeelsonError('vault.run-unknown', 'keelson has not recorded any run of this cluster yet.', {
      action: 'Check that you are in the right directory. keelson apply records the first run.',
    });
  return store.read(newest);
}
