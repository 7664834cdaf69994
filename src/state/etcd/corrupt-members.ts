import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { raisedAlarms } from './etcd-alarms.ts';

/** Whether etcd rejects writes because its members have different data at the same revision. */
export function hasCorruptAlarm(view: View): boolean {
  return raisedAlarms(view).some(({ type }) => type === 'CORRUPT');
}

/** Whether etcd has its CORRUPT alarm, or a member that is known to be corrupt. */
export function isCorrupt(view: View): boolean {
  return hasCorruptAlarm(view) || (corruptMembers(view) ?? []).length > 0;
}

/**
 * Returns the machines whose data differs from the majority's; null when the data differs, and there is no majority with the same data. etcd's CORRUPT alarm
 * may name the wrong member, because etcd's own check assumes that the leader's data is correct.
 */
export function corruptMembers(view: View): readonly HostId[] | null {
  if (view.facts.etcd.is === 'unknown') return [];
  const { endpoints } = view.facts.etcd.value;
  const isStopped = hasCorruptAlarm(view);
  const held = [...endpoints].flatMap(([host, { hash, status }]) => {
    if (hash?.is !== 'ok' || status.is !== 'ok') return [];
    const [{ hashRevision, compactRevision }, { clusterId, version }] = [hash.value, status.value];
    const data = `${clusterId} ${hash.value.hash} ${compactRevision}`;
    // All members stand still during the alarm, so any difference counts. Otherwise they compact at different moments, and some versions hash differently.
    if (isStopped) return [{ host, basis: '', data: `${data} ${hashRevision}` }];
    return [{ host, basis: `${clusterId} ${version} ${compactRevision}`, data }];
  });
  const contradicts = (others: typeof held) => (one: (typeof held)[number]) =>
    others.some(({ basis, data }) => basis === one.basis && data !== one.data);
  if (!isStopped && !held.some(contradicts(held))) return [];
  const voters = [...endpoints.values()].map(({ members }) =>
    members.is === 'ok' ? members.value.members.filter(({ isLearner }) => !isLearner).length : 0,
  );
  const need = quorumOf(Math.max(...voters));
  const most = [...Map.groupBy(held, ({ data }) => data).values()].find((same) => same.length >= need);
  if (most === undefined) return null;
  return held.filter(contradicts(most)).map(({ host }) => host);
}

/** Reports members whose data differs while no majority has the same. */
export function undecidedData(view: View): readonly Finding[] {
  const message = 'members of etcd have different data, and keelson cannot tell which data is right';
  return corruptMembers(view) === null ? [finding('etcd.corrupt', 'error', message)] : [];
}
