import type { Machine } from '../../../lab/index.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';

export const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];

/** These machines stay bare until they join. A case that runs alone does not have them in cluster.yaml. */
export const JOINING = [
  { name: 'cp-1', roles: ['control-plane'] },
  { name: 'worker-1', roles: ['worker'] },
];

export function nodesOf(cluster: TestCluster): Machine[] {
  return hostsOf(cluster).filter(({ name }) => !MEMBERS.includes(name));
}

export function controlPlanesOf(cluster: TestCluster): Machine[] {
  return hostsOf(cluster).filter(({ name }) => name.startsWith('cp-'));
}

/** Returns the cluster without the machines that have not joined, for checks that expect pods on every machine. */
export function onlyHosts(cluster: TestCluster): TestCluster {
  return { ...cluster, machines: () => hostsOf(cluster) };
}

/** Also leaves out the members of etcd, for checks that expect kube-proxy on every machine. */
export function onlyNodes(cluster: TestCluster): TestCluster {
  return { ...cluster, machines: () => nodesOf(cluster) };
}
