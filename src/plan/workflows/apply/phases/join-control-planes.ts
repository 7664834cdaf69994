import { hasCompanyCa } from '../../../../desired/company-ca.ts';
import { staticPodComponents } from '../../../../desired/components.ts';
import type { Node } from '../../../../desired/nodes.ts';
import type { HostId } from '../../../../model/ids.ts';
import { unhealthyInstances } from '../../../../state/control-plane/component-health.ts';
import { votersLeft } from '../../../../state/etcd/leaving-members.ts';
import { secretKeysHost } from '../../../../steps/kubernetes/control-plane/secret-keys.ts';
import { controlPlaneJoin } from '../../../../steps/kubernetes/kubeadm/control-plane-join.ts';
import { earlyKubeVipHosts, updateKubeVip, verifyEndpointFromOthers } from '../tasks/load-balancer.ts';
import { copySecretKeys } from '../tasks/secret-keys.ts';
import { setInitialClusterExisting } from '../tasks/stacked-etcd.ts';
import type { OpenCluster } from './init-control-plane.ts';
import type { JoinContext, PlanContext } from './prepare-hosts.ts';
import { reachableLeavers } from './remove-machines.ts';

export interface JoinedControlPlanes {
  /** The keys of the steps after which all control planes are in the cluster. */
  readonly joined: readonly string[];
  /** The keys of the steps that harden a stacked etcd. After these steps, a member that loses its data cannot bootstrap a new etcd cluster. */
  readonly hardened: readonly string[];
  /** The ids of the plan steps that make the control plane endpoint highly available. After them it survives the failure of any control plane. */
  readonly carried: readonly string[];
  /**
   * Whether the steps of `setInitialClusterExisting`, which may restart etcd members, must wait until a leaving control plane has been removed. Until then etcd has two
   * members, so a restart of either would lose the quorum.
   */
  readonly hardensLast: boolean;
}

/**
 * Adds the other control planes one by one, because each join adds or restarts an etcd member. Also lists the repairs of existing control planes, before or
 * after the joins.
 */
export function joinControlPlanes(
  context: PlanContext,
  controlPlanes: readonly Node[],
  { reached, replaced }: OpenCluster,
): JoinedControlPlanes {
  const { view, add, stacked, rejoining, standing, upkeep } = context;
  const { members } = view.desired;
  const [first] = controlPlanes;
  const hardensLast = stacked && controlPlanes.length === 1 && reachableLeavers(view).some(isControlPlane);
  // Whether control planes must join before any existing etcd member restarts. With only two voters, a restart would lose the quorum, so a third member is
  // needed first. A voter that has lost its data must also rejoin before any restart.
  const joinsFirst = stacked && (votersLeft(view) === 2 || rejoining.length > 0);
  // Whether the repair of the existing control planes is postponed until the new ones have joined. That is allowed only if all components work. Otherwise a
  // join might need a component that is still broken.
  const keepsLater =
    joinsFirst &&
    standing.length > 0 &&
    staticPodComponents.every((component) => unhealthyInstances(view, component).length === 0);
  let joined = reached;
  // Existing control planes are repaired before new ones depend on them.
  if (standing.length > 0 && !keepsLater)
    joined = upkeep.keep(
      stacked && !hardensLast && !joinsFirst ? setInitialClusterExisting(context, standing, joined) : joined,
    );

  const hosts = (replaced ? controlPlanes : controlPlanes.slice(1)).map(({ host }) => host);
  const one = joinOneByOne(context, hosts, joined, { replaced });
  joined = one.joined;
  const carried = [...one.carried];
  if (first !== undefined) carried.push(...verifyEndpointFromOthers(view, first.host, joined, add));

  const others = joinsFirst ? members : members.filter(({ host }) => !standing.some((node) => node.host === host));
  const hard = stacked && !hardensLast ? setInitialClusterExisting(context, others, joined) : [];
  const hardened = keepsLater ? upkeep.keep([...joined, ...hard]) : hard;
  return { joined, hardened, carried, hardensLast };
}

/** Lists the steps that join control planes one at a time. `replaced` is true when all existing control planes leave. */
export function joinOneByOne(
  context: JoinContext,
  hosts: readonly HostId[],
  after: readonly string[],
  { replaced = false } = {},
): Pick<JoinedControlPlanes, 'joined' | 'carried'> {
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
  const carried: string[] = [];
  let joined = after;
  for (const host of hosts) {
    const before = manual ? place(host) : ready(host);
    const keyed =
      !replaced && host === secretKeysHost(view) ? [] : copySecretKeys(context, host, [...joined, ...before]);
    const given = [...keyed, ...context.encryption.give(host, [...joined, ...before])];
    joined = [
      add(
        controlPlaneJoin,
        host,
        [...joined, ...before, ...given],
        'the cluster can then survive the loss of a machine',
        waits,
      ),
    ];
    // A control plane releases the virtual IP for a moment when its kube-vip manifest changes. So these steps run one at a time, and another control plane can
    // take over.
    if (!earlyKubeVipHosts(view).includes(host))
      carried.push(...updateKubeVip(view, [host], [...joined, ...carried.slice(-1)], add));
  }
  return { joined, carried };
}

function isControlPlane({ role }: { role: string }): boolean {
  return role === 'control-plane';
}
