import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { liveNodeNamed } from '../../../../state/cluster-view.ts';
import { workerJoin } from '../../../../steps/kubernetes/kubeadm/worker-join.ts';
import { nodeRegistered } from '../../../../steps/kubernetes/kubelet/node-registered.ts';
import { nodeNetwork } from '../../../../steps/kubernetes/node/node-network.ts';
import { isReassigned } from '../../../../steps/kubernetes/node/node-reassigned.ts';
import { nodeSettings } from '../../../../steps/kubernetes/node/node-settings.ts';
import { nodesReady, UNINITIALIZED } from '../../../../steps/kubernetes/node/nodes-ready.ts';
import { podSubnet } from '../../../../steps/kubernetes/node/pod-subnet.ts';
import { cloudController } from '../../../../steps/objects/some-addons.ts';
import { reconcileNodes } from '../tasks/control-plane-maintenance.ts';
import { updateKubeletKeys } from '../tasks/key-rotation.ts';
import { signKubelets } from '../tasks/kubelet-serving.ts';
import type { OpenCluster } from './init-control-plane.ts';
import type { JoinedControlPlanes } from './join-control-planes.ts';
import type { PlanContext } from './prepare-hosts.ts';

export interface JoinedNodes {
  readonly settings: readonly string[];
  /** The keys of the steps after which kubelets, their certificates, kube-proxy and subnets match cluster.yaml. */
  readonly kept: readonly string[];
}

/** Lists the steps that join the workers in parallel. Further steps then give every node its labels, its taints, and any settings that have changed since it joined. */
export function joinNodes(
  { view, add, made, ready, standing }: Pick<PlanContext, 'view' | 'add' | 'made' | 'ready' | 'standing'>,
  { reached, upkept }: Omit<OpenCluster, 'replaced'>,
  { joined, hardened }: Pick<JoinedControlPlanes, 'joined' | 'hardened'>,
): JoinedNodes {
  const { nodes } = view.desired;
  // In a new cluster, workers join in parallel with control planes, because nobody uses the cluster yet.
  const begin = made ? [...joined, ...hardened] : reached;
  const joins = new Map<HostId, string>();
  for (const { host, role } of nodes)
    if (role === 'worker') joins.set(host, add(workerJoin, host, [...begin, ...ready(host)], 'pods run there'));
  const ofNodes = nodes.map(({ host }) => {
    const join = joins.get(host);
    const before = join === undefined ? [...joined, ...hardened] : [join];
    // If a control plane's Node was deleted, its kubelet must register the Node again. The kubelet does so without taints, so this step comes right before
    // `nodeSettings`, which puts the taint back.
    const present = standing.some((node) => node.host === host)
      ? [add(nodeRegistered, host, before, 'a deleted Node comes back with its kubelet')]
      : before;
    // `reconcileNodes` changes the nodes whose pods may have to move. By then, all other nodes have their labels, and can take these pods.
    if (upkept && isReassigned(view, host)) return present;
    return [add(nodeSettings, host, present, 'the scheduler uses labels and taints to place pods')];
  });
  const settings = ofNodes.flat();
  // The rebuild of a lost cluster ends a rotation early. The nodes that have survived may need the current keys to become Ready.
  const keyed = upkept || view.desired.cluster.seed !== null ? updateKubeletKeys(view, settings, add) : [];
  const kept = upkept ? reconcileNodes(view, [...settings, ...keyed], add) : keyed;
  const why = 'a node that is created again has another subnet';
  const subnets = view.desired.podNetwork.isFlannel
    ? nodes.map(({ host }, n) => add(podSubnet, host, ofNodes[n] ?? [], why))
    : [];
  return { settings, kept: [...kept, ...subnets, ...signKubelets(view, 'joined', settings, add)] };
}

/**
 * Lists the steps that verify the nodes. In the result, `ready` is the key of the step that waits until every node is Ready. `reached` has the keys of the
 * steps that test whether each node reaches Services and DNS.
 */
export function verifyNodes(
  { view, add }: Pick<PlanContext, 'view' | 'add'>,
  after: readonly string[],
  except: readonly HostId[] = [],
): { ready: string; reached: readonly string[] } {
  const { nodes, config } = view.desired;
  const waits = {
    within: config.spec.timeouts.nodeReady,
    ...(except.length === 0 ? {} : { except: except.join(',') }),
  };
  const awaitsController =
    config.spec.cloudProvider !== undefined &&
    nodes.some(({ name }) => liveNodeNamed(view, name)?.taints.some(({ key }) => key === UNINITIALIZED) !== false);
  const before = awaitsController
    ? [add(cloudController, OPERATOR, after, 'new nodes take no pods without it')]
    : after;
  const ready = add(nodesReady, OPERATOR, before, 'the cluster may be used from here on', waits);
  // keelson does not test a pod network that the user installs.
  if (!view.desired.podNetwork.isInstalled) return { ready, reached: [ready] };
  const why = 'a node can be Ready without reaching anything';
  return { ready, reached: nodes.map(({ host }) => add(nodeNetwork, host, [ready], why)) };
}
