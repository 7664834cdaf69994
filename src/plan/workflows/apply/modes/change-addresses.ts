import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { liveCluster } from '../../../../state/cluster-view.ts';
import { lossOf } from '../../../../state/etcd/lost-member.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { haveAllMoved, movedMembers, moveOf } from '../../../../state/network/relocation.ts';
import { etcdMemberAddress } from '../../../../steps/etcd/etcd-member-address.ts';
import { apiServersBack } from '../../../../steps/kubernetes/control-plane/api-servers-back.ts';
import { endpointReached } from '../../../../steps/kubernetes/control-plane/endpoint-change.ts';
import { etcdClientCertificate } from '../../../../steps/kubernetes/control-plane/etcd-client-certificate.ts';
import { kubeletCertificate } from '../../../../steps/kubernetes/kubelet/kubelet-certificate.ts';
import { networkMoved, serverMoved } from '../../../../steps/relocation/cluster-moved.ts';
import { machineMoved } from '../../../../steps/relocation/machine-moved.ts';
import { movesRecorded } from '../../../../steps/relocation/moves-recorded.ts';
import { oldPeers, quorumBack } from '../../../../steps/relocation/old-peers.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import type { ModeInput } from '../modes.ts';
import { reconcileBalancer, updateKubeVip } from '../tasks/load-balancer.ts';
import { claims, repairCertificates } from '../tasks/machines.ts';

/** Lists the steps that bring a cluster back at new addresses. All other changes, such as those of timers and the kubelets' serving certificates, wait for the next plan. */
export function changeAddresses({ view, after, add }: ModeInput): void {
  const nodes = view.desired.nodes.map(({ host }) => host).filter((on) => isKnown(view, on));
  const servers = nodes.filter((on) => view.desired.controlPlanes.has(on));
  // A member without data must not start. The next plan replaces it.
  const members = movedMembers(view).flatMap(({ host }) => (lossOf(view, host) === 'data' ? [] : host));
  const recorded = add(movesRecorded, OPERATOR, after, 'a resumed run needs the old ones', { work: 'begin' });
  let last: StepKeys = [recorded];
  const then = (keys: StepKeys): void => {
    if (keys.length > 0) last = keys;
  };
  const move = (on: HostId): StepKey => {
    const isClient = servers.includes(on) && !view.desired.hosts.has(on);
    const renewals = [
      ...(nodes.includes(on) ? [kubeletCertificate] : []),
      ...(isClient ? [etcdClientCertificate] : []),
    ];
    const renewed = renewals.map((step) => add(step, on, last, 'nothing would start with an expired certificate'));
    return add(machineMoved, on, [...last, ...renewed], 'its files name old addresses');
  };
  const balance = (): void => {
    then(reconcileBalancer(view, last, claims(last, add), add));
    for (const on of servers) then(updateKubeVip(view, [on], last, add));
  };
  // A quorum needs valid certificates to change the member list. `machineMoved` issues none for a member that stays, or that an earlier run has moved.
  const known = view.desired.members.map(({ host }) => host).filter((on) => isKnown(view, on));
  then([...repairCertificates(view, known, () => recorded, add).values()]);
  // Without an API server, a load balancer's static pods are replaced only when `machineMoved` restarts them.
  const isDown = liveCluster(view) === null;
  if (isDown) balance();
  for (const on of members) then([move(on)]);
  if (members.length > 0) then(updatePeerUrls(members, last, add));
  for (const on of servers.filter((one) => !members.includes(one))) then([move(on)]);
  if (!isDown) balance();
  if (servers.some((on) => moveOf(view, on) !== undefined)) {
    then([add(apiServersBack, OPERATOR, last, 'the cluster’s objects cannot be read until then')]);
    if (view.desired.endpoint !== null && haveAllMoved(view, 'control-plane'))
      then(nodes.map((on) => add(endpointReached, on, last, 'a node that cannot reach it would be NotReady')));
    then([add(serverMoved, OPERATOR, last, 'kube-proxy and kubeadm join read it')]);
    const why = 'they read addresses only when they start';
    then(nodes.map((on) => add(networkMoved, on, servers.includes(on) ? last : [move(on)], why)));
  }
  add(movesRecorded, OPERATOR, last, 'the ordinary steps do the rest', { work: 'end' });
}

/** Lists the steps that write the new peer URLs into etcd's member list. */
function updatePeerUrls(members: readonly HostId[], after: StepKeys, add: AddStep): StepKeys {
  const several = members.length > 1 ? members : [];
  const found = several.map((on) => add(oldPeers, on, after, 'the members know only those', { work: 'begin' }));
  let last = add(quorumBack, OPERATOR, [...after, ...found], 'only a quorum can change the member list');
  for (const on of members) last = add(etcdMemberAddress, on, [last], 'the other members must reach it there');
  return [last, ...several.map((on) => add(oldPeers, on, [last], 'the members know the new ones', { work: 'end' }))];
}
