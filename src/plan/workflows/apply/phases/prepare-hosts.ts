import { balancerImages } from '../../../../desired/load-balancer.ts';
import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { isCutOff } from '../../../../state/etcd/cut-off-member.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { situationOf } from '../../../../state/situation.ts';
import { joinedControlPlanes } from '../../../../state/software/upgrade.ts';
import { clusterKeys, controlPlaneKeys } from '../../../../steps/kubernetes/control-plane/cluster-keys.ts';
import { etcdClientCertificate } from '../../../../steps/kubernetes/control-plane/etcd-client-certificate.ts';
import type { AddStep } from '../../../candidate.ts';
import { type ControlPlaneMaintenance, controlPlaneMaintenance } from '../tasks/control-plane-maintenance.ts';
import { type EncryptionKeys, encryptionKeys } from '../tasks/encryption.ts';
import { balancerPackages, claims, type PreparedNode, prepareNode } from '../tasks/machines.ts';
import { repairCluster } from '../tasks/repairs.ts';

/** The context for planning the join of a control plane. Its functions return the keys of the steps that must finish before kubeadm runs. */
export interface JoinContext {
  readonly view: View;
  readonly add: AddStep;
  readonly stacked: boolean;
  /** Returns the keys of the steps after which kubeadm may run on the machine. */
  readonly ready: (on: HostId) => readonly string[];
  /** Returns the keys of the steps that place certificates and keys that kubeadm would otherwise create itself. */
  readonly place: (on: HostId) => readonly string[];
  readonly encryption: EncryptionKeys;
}

/**
 * The data that all stages share while they build the plan for a Kubernetes cluster. Each step in a plan is identified by a key. The functions of this
 * interface return such keys, so that a stage can wait for those steps.
 */
export interface PlanContext extends JoinContext {
  /** Whether the cluster has been completely set up at least once. */
  readonly made: boolean;
  readonly keys: string;
  /** For each machine with damaged etcd certificates: the key of the step that replaces them before any member starts. */
  readonly repaired: ReadonlyMap<HostId, string>;
  /** The keys of the steps that remove dead machines from the cluster, and replace members that have lost their data. */
  readonly cleared: readonly string[];
  /** Control planes that have lost their stacked etcd member, and must join again with kubeadm. The join creates a new member. */
  readonly rejoining: readonly HostId[];
  /** The control planes that kubeadm has already created, as far as this is known. `upkeep` adds the steps that maintain them. */
  readonly standing: readonly Node[];
  readonly upkeep: ControlPlaneMaintenance;
  /** Returns the keys of the steps after which files may be written to the machine. */
  readonly begin: (on: HostId) => readonly string[];
}

/** Lists the steps for everything that the machines need before kubeadm runs: keys, certificates and software. */
export function prepareHosts(view: View, identity: string, add: AddStep): PlanContext {
  const { nodes, members, config } = view.desired;
  const keys = add(clusterKeys, OPERATOR, [identity], 'every repetition of kubeadm init then makes the same cluster');
  const made = situationOf(view).goal !== 'bootstrap';
  const stacked = config.spec.etcd.topology === 'stacked';
  const claimOf = claims([identity], add);
  // The members of an external etcd are left out here, because the steps for the external etcd have already repaired them.
  const repairs = repairCluster(view, stacked ? members : [], { after: [keys], claimOf }, add);
  const { repaired, rejoining } = repairs;
  const prepared = new Map<HostId, PreparedNode>();
  for (const { host } of nodes) {
    const claim = claimOf(host);
    prepared.set(host, prepareNode(view, host, [claim, ...repaired.values()], claim, add));
  }
  const ready = (on: HostId): readonly string[] => prepared.get(on)?.ready ?? [];
  const standing = joinedControlPlanes(view);
  const cleared = repairs.replaceLost(repairs.forgotten, ready);
  const place = keyPlacement(view, [keys], ready, add);
  const installed = balancerPackages(view, add);
  // The node's software includes the load balancer's packages or images. A new cluster has no kubelet yet that would start a pod without its image.
  const balancerWaits =
    view.desired.software.source === 'packages' || (made && balancerImages(view.desired.loadBalancer).length > 0);
  const begin = (on: HostId): readonly string[] => {
    const node = prepared.get(on);
    if (node === undefined) return installed(on, [claimOf(on)]);
    return balancerWaits ? node.software : [claimOf(on)];
  };
  const upkeep = controlPlaneMaintenance(view, repairs.able, place, add);
  const encryption = encryptionKeys(view, ready, add);
  return {
    view,
    add,
    stacked,
    made,
    keys,
    repaired,
    cleared,
    rejoining,
    standing,
    upkeep,
    begin,
    ready,
    place,
    encryption,
  };
}

/**
 * Returns the function `place` of a {@link JoinContext}, which plans the steps that copy keys and certificates to a control plane. Repeated calls add no step
 * twice.
 */
export function keyPlacement(
  view: View,
  keys: readonly string[],
  ready: JoinContext['ready'],
  add: AddStep,
): JoinContext['place'] {
  const placed = new Map<HostId, readonly string[]>();
  return (on) => {
    const before = [...keys, ...ready(on)];
    // If the machine still lacks etcd's new CA, `etcdClientCertificate` writes that CA without waiting for the steps in `ready`. The steps in `ready` may
    // restart the kubelet, which then starts the API server. The API server needs the new CA to reach etcd.
    const client = isKnown(view, on) && isCutOff(view, on) ? keys : before;
    const steps = placed.get(on) ?? [
      add(controlPlaneKeys, on, before, 'kubeadm uses the keys that are already there'),
      ...(view.desired.config.spec.etcd.topology === 'stacked'
        ? []
        : [add(etcdClientCertificate, on, client, 'the API server is etcd’s client')]),
    ];
    placed.set(on, steps);
    return steps;
  };
}
