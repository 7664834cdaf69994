import type { KubeNodeFact } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { mayRunOn } from '../../state/nodes/admission.ts';
import { LEAVING } from '../../state/nodes/cordoned.ts';
import { joinWords } from '../text.ts';
import type { DrainInput, LeavingPod } from './types.ts';

/**
 * Finds the workloads whose pods no other node takes, by labels, taints and volumes. Only the scheduler knows whether a pod also fits. A node that comes back
 * may leave such a pod waiting, if the workload has a ready pod elsewhere: that is how a replicated database on local disks survives any drain.
 */
export function withoutNode({ view, leaving, workloads, future }: DrainInput): readonly Finding[] {
  const present = [...(liveCluster(view)?.nodes ?? [])].map(([name, { labels, taints }]) => ({ name, labels, taints }));
  const open = (future ?? present).filter(({ name }) => takesPods(liveNodeNamed(view, name)));
  const ready = Map.groupBy(
    workloads.pods.filter((pod) => pod.ready),
    ({ owner }) => owner?.uid,
  );
  const isRemoved = (pod: LeavingPod): boolean => view.desired.leaving.some(({ host }) => host === pod.host);
  const isStranded = (pod: LeavingPod): boolean => {
    const { demands, owner, node, completes } = pod;
    if (demands === undefined || owner === undefined || !pod.ready || pod.endsBy !== null) return false;
    const own = liveNodeNamed(view, node)?.labels ?? {};
    if (open.some((other) => other.name !== node && mayRunOn({ ...pod, ...demands }, other, own))) return false;
    return isRemoved(pod) || (completes !== true && !ready.get(owner.uid)?.some((other) => other.node !== node));
  };
  return [...Map.groupBy(leaving.filter(isStranded), ({ host }) => host)].map(([host, pods]) => {
    const until = pods.some(isRemoved) ? 'until such a node joins' : `until ${host} is back`;
    const names = joinWords([...new Set(pods.map(workloadOf))], 10);
    const message = `no node is left for the pods of ${names} when ${host} is drained: they are down ${until}`;
    const action = `Add a node that suits these pods. Or accept the downtime with --allow-downtime ${host}.`;
    return {
      ...finding('drain.no-node', 'warning', message, { host, action }),
      consent: { risk: 'downtime', name: host },
    };
  });
}

/** A node without a fact is about to join. A node that keelson has cordoned is uncordoned before the next drain. */
function takesPods(node: KubeNodeFact | undefined): boolean {
  return node === undefined || (node.ready && !node.silent && (!node.unschedulable || LEAVING in node.annotations));
}

/** The pods of a Deployment are named by the Deployment, not by its ReplicaSet. */
function workloadOf({ namespace, owner, labels }: LeavingPod): string {
  return `${namespace}/${owner?.name.replace(`-${labels['pod-template-hash']}`, '')}`;
}
