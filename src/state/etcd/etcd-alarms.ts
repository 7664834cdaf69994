import { alarmsIn, type NamedAlarm } from '../../facts/etcd-alarms.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';

export interface RaisedAlarm extends NamedAlarm {
  /** The machine whose member reports the alarm. */
  seenOn: HostId;
}

/**
 * Returns the alarms in the status of each member. Every member reports all alarms of the cluster. The status needs no quorum, while etcd's alarm list does.
 */
export function raisedAlarms({ facts }: View): RaisedAlarm[] {
  if (facts.etcd.is === 'unknown') return [];
  return [...facts.etcd.value.endpoints].flatMap(([seenOn, { status }]) =>
    status.is === 'ok' ? alarmsIn(status.value.errors).map((alarm) => ({ ...alarm, seenOn })) : [],
  );
}
