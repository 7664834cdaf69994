import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { hasOldPolicyRules } from '../../../../state/network/policies.ts';
import { isClosedForKubelet } from '../../../../state/nodes/cordoned.ts';
import { workersBehind } from '../../../../state/software/workers-behind.ts';
import { nodeKubeletConfig } from '../../../../steps/kubernetes/kubelet/node-kubelet-config.ts';
import { nodeRegistered } from '../../../../steps/kubernetes/kubelet/node-registered.ts';
import { kubeProxyConfig } from '../../../../steps/kubernetes/node/kube-proxy-config.ts';
import { isReassigned, nodeReassigned } from '../../../../steps/kubernetes/node/node-reassigned.ts';
import { nodeSettings } from '../../../../steps/kubernetes/node/node-settings.ts';
import { podSubnet } from '../../../../steps/kubernetes/node/pod-subnet.ts';
import { policyRulesRemoved } from '../../../../steps/network/policy-rules.ts';
import { podNetwork } from '../../../../steps/objects/pod-network.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';
import { endEndpointChange, moveProxies } from '../tasks/endpoint.ts';
import { clearFormerKeys, updateKubeletKeys } from '../tasks/key-rotation.ts';
import { signKubelets } from '../tasks/kubelet-serving.ts';
import { workersJoinFirst } from './configure-cluster.ts';
import type { JoinedControlPlanes } from './join-control-planes.ts';
import type { PlanContext } from './prepare-hosts.ts';

/** Lists the steps that make all nodes match cluster.yaml once they have joined, and the changes of the cluster that wait for this. */
export function configureNodes(
  context: PlanContext,
  controlPlanes: JoinedControlPlanes,
  workers: ReadonlyMap<HostId, StepKey>,
): StepKeys {
  const { view, add } = context;
  const { labelled, updated } = updateNodes(context, [...controlPlanes.joined, ...controlPlanes.etcdUpdated], workers);
  const network = workersJoinFirst(context)
    ? [add(podNetwork, OPERATOR, labelled, 'its failure must stop no join')]
    : [];
  for (const { host } of view.desired.nodes.filter((node) => hasOldPolicyRules(view, node.host)))
    add(policyRulesRemoved, host, [...labelled, ...network], 'kube-router leaves its rules when it ends');
  // `reconcileNodes` moves kube-proxy only when all nodes are up.
  const moved = view.desired.away.length > 0 ? moveProxies(view, updated, add) : updated;
  const ended = endEndpointChange(view, [...moved, ...network], add);
  return clearFormerKeys(view, [...labelled, ...controlPlanes.endpointReady, ...ended], add);
}

/**
 * Lists the steps that give every node its labels and taints (`labelled`), and then its kubelet's settings, certificates and subnet (`updated`). A worker waits
 * for its join in `workers`, and a control plane for `after`.
 */
export function updateNodes(
  { view, add, exists, existing }: Pick<PlanContext, 'view' | 'add' | 'exists' | 'existing'>,
  after: StepKeys,
  workers: ReadonlyMap<HostId, StepKey>,
): { labelled: StepKeys; updated: StepKeys } {
  const { nodes } = view.desired;
  const ofNodes = nodes.map(({ host }) => {
    const join = workers.get(host);
    const before = join === undefined ? after : [join];
    // If a control plane's Node was deleted, its kubelet must register the Node again. The kubelet does so without taints, so this step comes right before
    // `nodeSettings`, which puts the taint back.
    const present = existing.some((node) => node.host === host)
      ? [add(nodeRegistered, host, before, 'a deleted Node comes back with its kubelet')]
      : before;
    // `reconcileNodes` changes the nodes whose pods may have to move. By then, all other nodes have their labels, and can take these pods.
    if (exists && isReassigned(view, host)) return present;
    return [add(nodeSettings, host, present, 'the scheduler uses labels and taints to place pods')];
  });
  const labelled = ofNodes.flat();
  // The rebuild of a lost cluster ends a rotation early. The nodes that have survived may need the current keys to become Ready.
  const keyed = exists || view.desired.cluster.seed !== null ? updateKubeletKeys(view, labelled, add) : [];
  const reconciled = exists ? reconcileNodes(view, [...labelled, ...keyed], add) : keyed;
  const why = 'a node that is created again has another subnet';
  const subnets = view.desired.podNetwork.isFlannel
    ? nodes.map(({ host }, n) => add(podSubnet, host, ofNodes[n] ?? [], why))
    : [];
  return { labelled, updated: [...reconciled, ...subnets, ...signKubelets(view, 'joined', labelled, add)] };
}

/**
 * Updates the kubelets and kube-proxy to match cluster.yaml. The kubelets are updated one at a time, and one worker group is finished before the next begins.
 */
function reconcileNodes(view: View, after: StepKeys, add: AddStep): StepKeys {
  const { desired } = view;
  let previous = after;
  const groups = Map.groupBy(desired.nodes, ({ role, group }) => (role === 'worker' ? (group ?? '') : null));
  // A node that is still drained comes first, so that no second node is drained beside it.
  const rank = ({ host }: Node): number => (isClosedForKubelet(view, host) ? 0 : 1);
  const nodes = [...groups.values()].flat().toSorted((a, b) => rank(a) - rank(b));
  for (const { host } of nodes) {
    if (isReassigned(view, host))
      previous = [add(nodeReassigned, host, previous, 'pods that cannot stay must move first')];
    // A worker that still runs an older version gets the kubelet settings with its upgrade, because its current kubelet may reject them.
    if (workersBehind(view).has(host)) continue;
    previous = [add(nodeKubeletConfig, host, previous, 'spec.kubelet also applies to nodes that have already joined')];
  }
  // kube-proxy's settings do not change while a worker is unreachable, because the DaemonSet's rolling update would stall on that worker's pod.
  if (desired.away.length > 0) return previous;
  return [
    add(kubeProxyConfig, OPERATOR, previous, 'spec.kubeProxy also applies to a kube-proxy that is already running'),
  ];
}
