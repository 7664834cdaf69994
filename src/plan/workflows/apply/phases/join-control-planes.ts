import { hasCompanyCa } from '../../../../desired/company-ca.ts';
import { staticPodComponents } from '../../../../desired/components.ts';
import type { HostId } from '../../../../model/ids.ts';
import { unhealthyInstances } from '../../../../state/control-plane/component-health.ts';
import { votersLeft } from '../../../../state/etcd/leaving-members.ts';
import { situationOf } from '../../../../state/situation.ts';
import { secretKeysHost } from '../../../../steps/kubernetes/control-plane/secret-keys.ts';
import { controlPlaneJoin } from '../../../../steps/kubernetes/kubeadm/control-plane-join.ts';
import type { StepKey, StepKeys } from '../../../candidate.ts';
import { removeUnusedFiles } from '../tasks/component-files.ts';
import { leaveProxies } from '../tasks/endpoint.ts';
import { earlyKubeVipHosts, updateKubeVip, verifyEndpointFromOthers } from '../tasks/load-balancer.ts';
import { reachableLeavers } from '../tasks/machines.ts';
import { copySecretKeys } from '../tasks/secret-keys.ts';
import { setInitialClusterExisting } from '../tasks/stacked-etcd.ts';
import type { JoinContext, PlanContext } from './prepare-hosts.ts';

export interface JoinedControlPlanes {
  /** After these steps all control planes are in the cluster. */
  readonly joined: StepKeys;
  /** After these steps a stacked member that loses its data cannot bootstrap a new etcd cluster. */
  readonly etcdUpdated: StepKeys;
  /** After these steps the control plane endpoint survives the failure of any control plane. */
  readonly endpointReady: StepKeys;
}

/** Adds the other control planes. Also lists the repairs of existing control planes, before or after the joins. */
export function joinControlPlanes(context: PlanContext, after: StepKeys): JoinedControlPlanes {
  const { view, add, stacked, controlPlanes, first, replacesAll, rejoining, existing, maintenance } = context;
  const updatesEtcd = stacked && !updatesEtcdLast(context);
  // Whether control planes must join before any existing etcd member restarts. With only two voters, a restart would lose the quorum, so a third member is
  // needed first. A voter that has lost its data must also rejoin before any restart.
  const joinsFirst = stacked && (votersLeft(view) === 2 || rejoining.length > 0);
  // Whether the repair of the existing control planes is postponed until the new ones have joined. That is allowed only if all components work. Otherwise a
  // join might need a component that is still broken.
  const repairsLater =
    joinsFirst &&
    existing.length > 0 &&
    staticPodComponents.every((component) => unhealthyInstances(view, component).length === 0);
  let begin = after;
  // Existing control planes are repaired before new ones depend on them.
  if (existing.length > 0 && !repairsLater)
    begin = maintenance.keep(updatesEtcd && !joinsFirst ? setInitialClusterExisting(context, existing, after) : after);

  const joins = listJoins(context, replacesAll ? controlPlanes : controlPlanes.slice(1), begin, replacesAll);
  const endpointReady = [...joins.endpointReady, ...verifyEndpointFromOthers(view, first, joins.joined, add)];

  const others = view.desired.members.filter(({ host }) => joinsFirst || !existing.some((node) => node.host === host));
  const updated = updatesEtcd ? setInitialClusterExisting(context, others, joins.joined) : [];
  const etcdUpdated = repairsLater ? maintenance.keep([...joins.joined, ...updated]) : updated;
  const running = [...joins.joined, ...etcdUpdated];
  removeUnusedFiles(view, running, add);
  const joined = [...joins.joined, ...leaveProxies(context, [...running, ...endpointReady])];
  return { joined, etcdUpdated, endpointReady };
}

/** Whether no member may restart until a leaving control plane is removed. Until then etcd has two members, so a restart of either would lose the quorum. */
export function updatesEtcdLast({ view, stacked, controlPlanes }: PlanContext): boolean {
  return stacked && controlPlanes.length === 1 && reachableLeavers(view).some(({ role }) => role === 'control-plane');
}

/**
 * Lists the steps that join control planes. They join a new cluster at once, and an existing one in turn, so that a fault stops only one of them. `replacesAll`
 * is true when all existing control planes leave.
 */
export function listJoins(
  context: JoinContext,
  hosts: readonly HostId[],
  after: StepKeys,
  replacesAll = false,
): Pick<JoinedControlPlanes, 'joined' | 'endpointReady'> {
  const { view, add, stacked, place, ready } = context;
  const { spec } = view.desired.config;
  // `manual` means that keelson itself copies the certificates and keys to a joining control plane, instead of using the Secret kubeadm-certs. An external etcd
  // needs this, because the Secret would give all control planes the same client key for etcd. A rotation of Kubernetes' keys needs it too, because the Secret
  // lacks some files of the rotation. With a company's CA, keelson needs the keys there to issue certificates before kubeadm does.
  const manual =
    spec.controlPlane?.certificates === 'manual' ||
    !stacked ||
    view.desired.keyRotation !== undefined ||
    hasCompanyCa(view.desired);
  const waits = { within: spec.timeouts.nodeReady };
  const endpointReady: StepKey[] = [];
  const atOnce = situationOf(view).goal === 'bootstrap';
  const joins: StepKey[] = [];
  for (const host of hosts) {
    const turn = atOnce || joins.length === 0 ? after : joins.slice(-1);
    const before = [...turn, ...(manual ? place(host) : ready(host))];
    const keyed = !replacesAll && host === secretKeysHost(view) ? [] : copySecretKeys(context, host, before);
    const given = [...keyed, ...context.encryption.give(host, before)];
    const why = 'the cluster can then survive the loss of a machine';
    const join = add(controlPlaneJoin, host, [...before, ...given], why, waits);
    joins.push(join);
    // A control plane releases the virtual IP for a moment when its kube-vip manifest changes. So these steps run one at a time, and another control plane can
    // take over.
    if (!earlyKubeVipHosts(view).includes(host))
      endpointReady.push(...updateKubeVip(view, [host], [join, ...endpointReady.slice(-1)], add));
  }
  return { joined: joins.length === 0 ? after : atOnce ? joins : joins.slice(-1), endpointReady };
}
