import type { View } from '../../facts/types.ts';
import { liveCluster } from '../cluster-view.ts';
import { factIfKnown } from '../fact.ts';

/** The size of a cluster, as far as its DNS depends on it. */
export interface ClusterSize {
  nodes: number;
  cores: number;
}

/** Returns the number of CoreDNS pods that a cluster needs. The ratios are those of the page "Autoscale the DNS Service in a Cluster". */
export function dnsReplicasFor({ nodes, cores }: ClusterSize): number {
  return Math.max(2, Math.ceil(nodes / 16), Math.ceil(cores / 256));
}

/** Returns the size that the cluster has after the plan: nodes that join are counted, and nodes that leave are not. */
export function sizeAfterPlan(view: View): ClusterSize {
  const { desired, facts } = view;
  const cores = new Map([...(liveCluster(view)?.nodes ?? [])].map(([name, node]) => [name, node.cores]));
  for (const { host } of desired.leaving) cores.delete(host);
  for (const { name, host } of desired.nodes) {
    if (!cores.has(name)) cores.set(name, factIfKnown(facts, host, 'machine')?.cpus ?? 0);
  }
  return { nodes: cores.size, cores: [...cores.values()].reduce((all, one) => all + one, 0) };
}
