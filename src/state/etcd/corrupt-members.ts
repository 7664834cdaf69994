import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { raisedAlarms } from './etcd-alarms.ts';

/** Whether etcd rejects writes because its members have different data at the same revision. */
export function isCorrupt(view: View): boolean {
  return raisedAlarms(view).some(({ type }) => type === 'CORRUPT');
}

/**
 * Returns the machines whose data differs from the majority's, while etcd's CORRUPT alarm is active; null when there is no majority with the same data. The
 * alarm itself may name the wrong member, because etcd's own check assumes that the leader's data is correct.
 */
export function corruptMembers(view: View): readonly HostId[] | null {
  if (view.facts.etcd.is === 'unknown' || !isCorrupt(view)) return [];
  const { endpoints } = view.facts.etcd.value;
  // The members' hashes can be compared: etcd rejects writes during the alarm, so all members have reached the same revision.
  const held = [...endpoints].flatMap(([host, { hash }]) =>
    hash?.is === 'ok'
      ? [{ host, data: `${hash.value.hash} ${hash.value.hashRevision} ${hash.value.compactRevision}` }]
      : [],
  );
  const voters = [...endpoints.values()].map(({ members }) =>
    members.is === 'ok' ? members.value.members.filter(({ isLearner }) => !isLearner).length : 0,
  );
  const need = quorumOf(Math.max(...voters));
  const most = [...Map.groupBy(held, ({ data }) => data).values()].find((same) => same.length >= need);
  if (most === undefined) return null;
  return held.filter((one) => !most.includes(one)).map(({ host }) => host);
}
