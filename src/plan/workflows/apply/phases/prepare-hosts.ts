import { balancerImages } from '../../../../desired/load-balancer.ts';
import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { wasCleared } from '../../../../state/control-plane/control-plane.ts';
import { isCutOff } from '../../../../state/etcd/cut-off-member.ts';
import { isKnown } from '../../../../state/last-applied.ts';
import { situationOf } from '../../../../state/situation.ts';
import { trialOn } from '../../../../state/software/trial.ts';
import { joinedControlPlanes } from '../../../../state/software/upgrade.ts';
import { clusterKeys, controlPlaneKeys } from '../../../../steps/kubernetes/control-plane/cluster-keys.ts';
import { etcdClientCertificate } from '../../../../steps/kubernetes/control-plane/etcd-client-certificate.ts';
import { trialPrepared } from '../../../../steps/upgrade/trial-prepared.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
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
  readonly ready: (on: HostId) => StepKeys;
  /** Returns the keys of the steps that place certificates and keys that kubeadm would otherwise create itself. */
  readonly place: (on: HostId) => StepKeys;
  readonly encryption: EncryptionKeys;
}

/** The phases of a Kubernetes cluster share this context. */
export interface PlanContext extends JoinContext {
  /** Whether the cluster has been completely set up at least once. */
  readonly wasComplete: boolean;
  /** Whether the cluster existed before this plan, at least in part. cluster.yaml may have changed since. */
  readonly exists: boolean;
  /** The control planes in the order of their steps. */
  readonly controlPlanes: readonly HostId[];
  readonly first: HostId;
  /** Whether every existing control plane leaves. Each one in cluster.yaml is then a new machine, or was cleared with `kubeadm reset`. */
  readonly replacesAll: boolean;
  readonly keys: StepKey;
  /** For each machine with damaged etcd certificates: the key of the step that replaces them before any member starts. */
  readonly repaired: ReadonlyMap<HostId, StepKey>;
  /** The keys of the steps that remove dead machines from the cluster, and replace members that have lost their data. */
  readonly cleared: StepKeys;
  /** For each stacked member that has lost its data: the key of the step that replaces it. */
  readonly replaced: ReadonlyMap<HostId, StepKey>;
  /** Control planes that have lost their stacked etcd member, and must join again with kubeadm. The join creates a new member. */
  readonly rejoining: readonly HostId[];
  /** The control planes that kubeadm has already created, as far as this is known. `maintenance` adds the steps that maintain them. */
  readonly existing: readonly Node[];
  readonly maintenance: ControlPlaneMaintenance;
  /** Returns the keys of the steps after which files may be written to the machine. */
  readonly begin: (on: HostId) => StepKeys;
}

/** Lists the steps for everything that the machines need before kubeadm runs: keys, certificates and software. Returns null without a control plane. */
export function prepareHosts(view: View, identity: StepKey, add: AddStep): PlanContext | null {
  const { nodes, members, config } = view.desired;
  const controlPlanes = inOrder(view);
  const [first] = controlPlanes;
  if (first === undefined) return null;
  const { goal, api } = situationOf(view);
  const keys = add(clusterKeys, OPERATOR, [identity], 'every repetition of kubeadm init then makes the same cluster');
  const wasComplete = goal !== 'bootstrap';
  const stacked = config.spec.etcd.topology === 'stacked';
  const claimOf = claims([identity], add);
  // The members of an external etcd are left out here, because the steps for the external etcd have already repaired them.
  const repairs = repairCluster(view, stacked ? members : [], { after: [keys], claimOf }, add);
  const { repaired, replaced, rejoining } = repairs;
  const prepared = new Map<HostId, PreparedNode>();
  const prepareTrial = trialPreparation(view, add);
  for (const { host } of nodes) {
    const claim = claimOf(host);
    const node = prepareNode(view, host, [claim, ...repaired.values()], claim, add);
    prepared.set(host, { ...node, ready: prepareTrial(host, node.ready) });
  }
  const ready = (on: HostId): StepKeys => prepared.get(on)?.ready ?? [];
  const cleared = repairs.replaceLost(repairs.forgotten, ready);
  const place = keyPlacement(view, [keys], ready, add);
  const installed = balancerPackages(view, add);
  // The node's software includes the load balancer's packages or images. A new cluster has no kubelet yet that would start a pod without its image.
  const balancerWaits =
    view.desired.software.source === 'packages' ||
    (wasComplete && balancerImages(view.desired.loadBalancer).length > 0);
  const begin = (on: HostId): StepKeys => {
    const node = prepared.get(on);
    if (node === undefined) return installed(on, [claimOf(on)]);
    return balancerWaits ? node.software : [claimOf(on)];
  };
  return {
    view,
    add,
    stacked,
    wasComplete,
    exists: wasComplete || api === 'answers',
    controlPlanes,
    first,
    replacesAll: wasComplete && (!isKnown(view, first) || (api === 'answers' && wasCleared(view, first))),
    keys,
    repaired,
    cleared,
    replaced,
    rejoining,
    existing: joinedControlPlanes(view),
    maintenance: controlPlaneMaintenance(view, repairs.able, place, add),
    begin,
    ready,
    place,
    encryption: encryptionKeys(view, ready, add),
  };
}

/**
 * Returns a function that lists the step with which a control plane enters or leaves the trial of an upgrade. The machines take turns, because an image's import
 * keeps a disk busy, and etcd's writes would stall on a majority of busy disks.
 */
function trialPreparation(view: View, add: AddStep): (on: HostId, after: StepKeys) => StepKeys {
  const { controlPlanes, trial } = view.desired;
  let turn: StepKeys = [];
  return (on, after) => {
    if (!controlPlanes.has(on) || (trial ?? trialOn(view, on)) === undefined) return after;
    turn = [add(trialPrepared, on, [...after, ...turn], 'no component then stops without its next image')];
    return turn;
  };
}

/**
 * Returns the function `place` of a {@link JoinContext}, which plans the steps that copy keys and certificates to a control plane. Repeated calls add no step
 * twice.
 */
export function keyPlacement(
  view: View,
  keys: StepKeys,
  ready: JoinContext['ready'],
  add: AddStep,
): JoinContext['place'] {
  const placed = new Map<HostId, StepKeys>();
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

/**
 * Returns the control planes in the order of their steps. An existing control plane comes first if there is one, because keelson reads the cluster's state from
 * the first control plane, and the others join through it.
 */
function inOrder(view: View): readonly HostId[] {
  const { goal, api } = situationOf(view);
  const controlPlanes = view.desired.nodes.filter(({ role }) => role === 'control-plane').map(({ host }) => host);
  if (goal === 'bootstrap') return controlPlanes;
  const joined = joinedControlPlanes(view).map(({ host }) => host);
  // Control planes from the last apply normally come before new ones. While no API server answers, old and new ones rank the same. In that case the plan only
  // tries to get an API server running, and no machine joins through the first control plane.
  const rank = (on: HostId): number => (isKnown(view, on) ? Number(!joined.includes(on)) : api === 'silent' ? 1 : 2);
  return controlPlanes.toSorted((a, b) => rank(a) - rank(b));
}
