import { refusal } from '../../../model/finding.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { missedBack } from '../../../state/etcd/set-aside-data.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses to undo a restore when the quorum needs members that were removed from cluster.yaml in the meantime. keelson would not start these members. */
export const missedMembers: PlanRefusal = (view) => {
  const missed = missedBack(view);
  if (missed.length === 0) return [];
  const names = missed.join(', ');
  const message = `without ${names}, which cluster.yaml no longer lists, the members have no quorum with the data from before the restore`;
  const action = `Put ${names} back into cluster.yaml, then run the same command again. When etcd works, keelson apply can remove machines.`;
  return [{ ...refusal('safety.quorum', message, OPERATOR), action }];
};
