import { type Finding, refusal } from '../../../model/finding.ts';
import { etcdObstacle, wantedEtcd } from '../../../state/etcd/etcd-change.ts';
import { versionChangeOf } from '../../../state/software/upgrade.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses an etcd version with which a member would not start, or would harm the other members. During a Kubernetes upgrade, the upgrade's checks do this instead. */
export const etcdVersion: PlanRefusal = (view) => {
  if (versionChangeOf(view) !== null) return [];
  return view.desired.members.flatMap(({ host }): Finding[] => {
    const wanted = wantedEtcd(view, host);
    const obstacle = wanted === null ? null : etcdObstacle(view, host, wanted);
    if (obstacle === null) return [];
    const { message, action } = obstacle;
    return [{ ...refusal('upgrade.etcd', message, host), action }];
  });
};
