import type { View } from '../../facts/types.ts';
import { refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { lossOf } from '../../state/etcd/lost-member.ts';
import { isLetGo } from '../../state/etcd/new-member.ts';
import { traitsOf } from '../../steps/registry.ts';
import type { SafetyRule } from '../types.ts';

/**
 * Refuses when a member that answers does not belong to the vault's cluster. The exception is a member that missed a restore and still belongs to the previous
 * cluster. It has no quorum alone, and later rejoins without its old data.
 */
export const clusterId: SafetyRule = (step, view) => {
  const ours = view.desired.cluster.etcdClusterId;
  if (ours === null || view.facts.etcd.is === 'unknown' || traitsOf(step).restores === true) return [];
  return [...view.facts.etcd.value.endpoints].flatMap(([host, { status, linearizableRead }]) =>
    status.is === 'ok' &&
    status.value.clusterId !== ours &&
    !(linearizableRead.is === 'failed' && (lossOf(view, host) === 'removed' || hasGone(view, host)))
      ? [
          refusal(
            'safety.cluster-id',
            `${host} answers as a member of etcd cluster ${status.value.clusterId}, but the vault has ${ours}`,
            host,
          ),
        ]
      : [],
  );
};

/** Whether the machine is leaving, and etcd has already removed its member. */
function hasGone(view: View, host: HostId): boolean {
  const leaving = view.desired.leaving.find((machine) => machine.host === host);
  return leaving !== undefined && leaving.member !== null && isLetGo(view, leaving.member);
}
