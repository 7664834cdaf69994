import type { Node } from '../desired/nodes.ts';
import type { Leaving } from '../desired/types.ts';
import type { KubeClusterFact, KubeNodeFact, View } from '../facts/types.ts';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { rememberedByIdentity } from '../model/memoize.ts';

/** Returns the cluster as the Kubernetes API reports it; null while no API server answers. */
export function liveCluster({ facts }: View): KubeClusterFact | null {
  return facts.kube.is === 'known' ? facts.kube.value.cluster : null;
}

/** Whether this Node belongs to the leaving machine, and not to a new machine with the same name. */
export function isNodeOf({ machineId, replaced }: Leaving, node: KubeNodeFact): boolean {
  return !replaced || node.machineId === '' || node.machineId === machineId;
}

/** Returns the Node with this name. The Node of an old machine with the same name does not count. */
export function liveNodeNamed(view: View, name: string): KubeNodeFact | undefined {
  const node = liveCluster(view)?.nodes.get(name);
  const former = view.desired.leaving.find(({ host, replaced }) => replaced && host === name);
  return former !== undefined && node !== undefined && isNodeOf(former, node) ? undefined : node;
}

/** The error for a Node that was deleted after the step was planned. */
export function nodeVanished(on: HostId, name: string): KeelsonError {
  const action = `Restart the kubelet of ${on} (systemctl restart kubelet), which registers its node only when it starts, and run the same command again.`;
  return new KeelsonError('node.not-ready', `the Node ${name} was deleted during this run`, { host: on, action });
}

/** Returns this machine's node settings from cluster.yaml. */
export function desiredNode({ desired }: View, on: HostId): Node {
  const node = byHost(desired.nodes).get(on);
  if (node === undefined) throw new Error(`${on} is no node of the configuration`);
  return node;
}

const byHost = rememberedByIdentity((nodes: readonly Node[]) => new Map(nodes.map((node) => [node.host, node])));
