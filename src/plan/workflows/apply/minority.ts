import type { View } from '../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../model/ids.ts';
import { isFull } from '../../../state/etcd/etcd-space.ts';
import { isPending } from '../../../state/minority.ts';
import { objectsMayLag } from '../../../state/network/outdated-objects.ts';
import { situationOf } from '../../../state/situation.ts';
import { joinedControlPlanes } from '../../../state/software/upgrade.ts';
import { etcdSpace } from '../../../steps/etcd/etcd-space.ts';
import { apiServersBack } from '../../../steps/kubernetes/control-plane/api-servers-back.ts';
import { kubeletConfig } from '../../../steps/kubernetes/kubelet/kubelet-config.ts';
import { joinTokensRemoved } from '../../../steps/kubernetes/node/join-tokens-removed.ts';
import { rightsGiven } from '../../../steps/objects/rights-given.ts';
import { workersForgotten } from '../../../steps/vault/workers-forgotten.ts';
import { type AddStep, type Candidate, candidateList, type StepKeys } from '../../candidate.ts';
import { withoutUnreachable } from '../../left-out-workers.ts';
import { updateNodes } from './phases/configure-nodes.ts';
import { joinWorkers } from './phases/join-workers.ts';
import { removeDeadMachines, removeMachines } from './phases/remove-machines.ts';
import { verifyNodes } from './phases/verify-nodes.ts';
import { correctObjects } from './tasks/endpoint.ts';
import { signKubelets } from './tasks/kubelet-serving.ts';
import { checkObjects, putBackObjects } from './tasks/lost-objects.ts';
import { claims, prepareNode, repairCertificates } from './tasks/machines.ts';
import { renewals } from './tasks/renewals.ts';
import { revokeRights } from './tasks/revocation.ts';

/** Lists the steps of `apply` that do not need the machines in `down`. None stops an etcd member or an API server. */
export function candidatesWithout(view: View, down: readonly HostId[]): readonly Candidate[] {
  const { found, add } = candidateList();
  const writable = isFull(view) ? [add(etcdSpace, OPERATOR, [], 'etcd currently refuses writes')] : [];
  revokeRights(view, writable, add);
  const members = view.desired.members.flatMap(({ host }) => (down.includes(host) ? [] : [host]));
  const repaired = repairCertificates(view, members, claims([], add), add);
  const controlPlanes = joinedControlPlanes(view).filter(({ host }) => !down.includes(host));
  const { issued, renew } = renewals(view, controlPlanes, [...writable, ...repaired.values()], add);
  const renewed = renew(
    members.filter((on) => !repaired.has(on)),
    issued,
  );
  const { api } = situationOf(view);
  if (api === 'silent') add(apiServersBack, OPERATOR, renewed, 'the cluster’s objects cannot be read until then');
  if (api !== 'answers') return found;
  // During an upgrade, kubeadm would print the objects of another version than the cluster's.
  const back = situationOf(view).goal === 'upgrade' ? renewed : putBackObjects(view, renewed, add);
  const whole = objectsMayLag(view) ? correctObjects(withoutUnreachable(view, down), back, add) : back;
  if (!isPending(view)) {
    const signed = signKubelets(withoutUnreachable(view, down), 'first', whole, add);
    const kept = reconcileWorkers(view, [...removeDeadMachines(view, whole, add), ...signed], add);
    signKubelets(withoutUnreachable(view, down), 'last', kept, add);
    add(workersForgotten, OPERATOR, removeMachines(view, kept, add), 'their machines may be used for something else');
  }
  add(rightsGiven, OPERATOR, renewed, 'users need their permissions to work with the cluster');
  checkObjects(found, add);
  return found;
}

/** Lists the steps that give restored objects the present endpoint. They need no quorum of cluster.yaml's members, because a restored etcd has only one. */
export function endpointCandidates(view: View, down: readonly HostId[]): readonly Candidate[] {
  const { found, add } = candidateList();
  correctObjects(withoutUnreachable(view, down), [], add);
  return found;
}

function reconcileWorkers(all: View, after: StepKeys, add: AddStep): StepKeys {
  const others = [...all.desired.controlPlanes.keys()];
  const view = withoutUnreachable(all, others);
  const claimOf = claims(after, add);
  const prepared = new Map(
    view.desired.nodes.map(({ host }) => [host, prepareNode(all, host, [claimOf(host)], claimOf(host), add).ready]),
  );
  const ready = (on: HostId) => prepared.get(on) ?? [];
  const context = { view, add, ready, wasComplete: true, exists: true, existing: [] };
  const uploaded = [add(kubeletConfig, OPERATOR, after, 'machines that join later read these settings')];
  const workers = joinWorkers(context, uploaded, { joined: uploaded, etcdUpdated: [] });
  const { labelled, updated } = updateNodes(context, uploaded, workers);
  const verified = verifyNodes(context, [...uploaded, ...labelled, ...updated], others);
  return [add(joinTokensRemoved, OPERATOR, [verified.ready, ...verified.reached], 'whoever has one may join')];
}
