import type { View } from '../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../model/ids.ts';
import { isFull } from '../../../state/etcd-space.ts';
import { situationOf } from '../../../state/situation.ts';
import { standingControlPlanes } from '../../../state/upgrade.ts';
import { etcdCertificates } from '../../../steps/etcd/etcd-certificates.ts';
import { etcdSpace } from '../../../steps/etcd/etcd-space.ts';
import { apiServersBack } from '../../../steps/kubernetes/control-plane/api-servers-back.ts';
import { kubeletCertificate } from '../../../steps/kubernetes/kubelet/kubelet-certificate.ts';
import { kubeletConfig } from '../../../steps/kubernetes/kubelet/kubelet-config.ts';
import { nodeKubeconfig } from '../../../steps/kubernetes/kubelet/node-kubeconfig.ts';
import { joinTokensRemoved } from '../../../steps/kubernetes/node/join-tokens-removed.ts';
import { rightsGiven } from '../../../steps/objects/rights-given.ts';
import { type Add, type Candidate, candidateList } from '../../candidate.ts';
import { withoutUnreachable } from '../../unreachable.ts';
import { signKubelets } from './kubelet-serving.ts';
import { claims, prepareNode, repairCertificates } from './machines.ts';
import { joinNodes, seeNodes } from './nodes.ts';
import { revokeRights } from './revocation.ts';
import { placing } from './site.ts';
import { controlPlaneUpkeep } from './upkeep.ts';

/** Lists the steps of `apply` that do not need the machines in `down`. None stops an etcd member or an API server. */
export function candidatesWithout(view: View, down: readonly HostId[]): readonly Candidate[] {
  const { found, add } = candidateList();
  const writable = isFull(view) ? [add(etcdSpace, OPERATOR, [], 'etcd currently refuses writes')] : [];
  revokeRights(view, writable, add);
  const renewed = renew(view, down, writable, add);
  const { api } = situationOf(view);
  if (api === 'silent') add(apiServersBack, OPERATOR, renewed, 'the cluster’s objects cannot be read until then');
  if (api !== 'answers') return found;
  const signed = signKubelets(withoutUnreachable(view, down), 'first', renewed, add);
  const kept = keepWorkers(view, [...renewed, ...signed], add);
  signKubelets(withoutUnreachable(view, down), 'last', kept, add);
  add(rightsGiven, OPERATOR, renewed, 'users need their permissions to work with the cluster');
  return found;
}

function renew(view: View, down: readonly HostId[], after: readonly string[], add: Add): readonly string[] {
  const members = view.desired.members.flatMap(({ host }) => (down.includes(host) ? [] : [host]));
  const repaired = repairCertificates(view, members, claims([], add), add);
  const standing = standingControlPlanes(view);
  const upkeep = controlPlaneUpkeep(
    view,
    standing,
    placing(view, [], () => [], add),
    add,
  );
  const issued = upkeep.issue([...after, ...repaired.values()]);
  const why = 'a kubelet needs it to start';
  let last = [
    ...issued,
    ...standing.map(({ host }) => add(kubeletCertificate, host, [add(nodeKubeconfig, host, issued, why)], why)),
  ];
  for (const on of members.filter((host) => !repaired.has(host)))
    last = [add(etcdCertificates, on, last, 'renewals must not wait for a machine')];
  return upkeep.renew(last);
}

function keepWorkers(all: View, after: readonly string[], add: Add): readonly string[] {
  const others = [...all.desired.controlPlanes.keys()];
  const view = withoutUnreachable(all, others);
  const claimOf = claims(after, add);
  const prepared = new Map(
    view.desired.nodes.map(({ host }) => [host, prepareNode(all, host, [claimOf(host)], claimOf(host), add).ready]),
  );
  const site = { view, add, made: true, standing: [], ready: (on: HostId) => prepared.get(on) ?? [] };
  const told = [add(kubeletConfig, OPERATOR, after, 'machines that join later read these settings')];
  const { settings, kept } = joinNodes(site, { reached: told, upkept: true }, { joined: told, hardened: [] });
  const { ready, reached } = seeNodes(site, [...told, ...settings, ...kept], others);
  return [add(joinTokensRemoved, OPERATOR, [ready, ...reached], 'whoever has one may join')];
}
