import type { HostId } from '../model/ids.ts';
import type { EtcdAdmin, EtcdEndpoint, EtcdHash, Reply } from '../ports/etcd-admin.ts';
import { alarmsIn } from './etcd-alarms.ts';
import type { EtcdEndpointFacts } from './types.ts';

/** A member applies no write while it hashes its database, so a larger one is hashed only during an alarm. The backup job has the same limit. */
const LARGEST_BYTES = 2 ** 31;

interface Asked {
  at: EtcdEndpoint;
  facts: EtcdEndpointFacts;
}

type Hashes = ReadonlyMap<HostId, Reply<EtcdHash>>;

/** Reads the hashes of the members' data during etcd's CORRUPT alarm, or if `compares` is set. */
export async function readHashes(
  all: readonly Asked[],
  etcd: Pick<EtcdAdmin, 'hashKv'>,
  signal: AbortSignal,
  compares: boolean,
): Promise<Hashes> {
  // The members take turns, so that the others go on serving.
  async function hashesAt(revision: string, members: readonly Asked[]): Promise<Hashes> {
    const hashes = new Map<HostId, Reply<EtcdHash>>();
    for (const { at } of members) hashes.set(at.host, await etcd.hashKv(at, revision, signal));
    return hashes;
  }

  const answering = all.filter(({ facts }) => facts.status.is === 'ok');
  // etcd rejects writes during the alarm, so all members have reached the same revision.
  if (all.some(({ facts }) => alarmsIn(facts.alarms).some(({ type }) => type === 'CORRUPT')))
    return hashesAt('0', answering);
  const voters = all.filter(
    ({ facts: { status, revision } }) =>
      status.is === 'ok' && !status.value.isLearner && status.value.dbSizeInUseBytes <= LARGEST_BYTES && revision,
  );
  if (!compares || voters.length < 2) return new Map();
  const [reached] = voters.map(({ facts }) => BigInt(facts.revision ?? 0)).sort((a, b) => Number(a - b));
  const hashes = await hashesAt(String(reached), voters);
  // A compaction between two members' turns changes the hash.
  return differ([...hashes.values()]) ? hashesAt(String(reached), voters) : hashes;
}

/** Whether the hashes that were read are not all equal. They may still be incomparable. */
export function differ(hashes: readonly (Reply<EtcdHash> | undefined)[]): boolean {
  return new Set(hashes.flatMap((one) => (one?.is === 'ok' ? [one.value.hash] : []))).size > 1;
}
