import type { Machine } from '../../../lab/index.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';

/** Writes these control planes and the worker into cluster.yaml. The first control plane gets the highest priority for the virtual IP. */
export function listControlPlanes(cluster: TestCluster, names: readonly string[]): void {
  const host = (name: string, role: string) => ({ name, address: cluster.machine(name).address, roles: [role] });
  cluster.editConfig(({ spec }) => {
    spec.hosts = [...names.map((name) => host(name, 'control-plane')), host('worker-0', 'worker')];
  });
}

/** Returns the control planes that cluster.yaml lists now. */
export function controlPlanesOf(cluster: TestCluster): Machine[] {
  return hostsOf(cluster).filter(({ name }) => name.startsWith('cp-'));
}

/** Returns the cluster without the spare machines, for the waits and checks of settled.ts. They run kubectl on cp-0, so the first control plane stands in for it. */
export function listedPart(cluster: TestCluster): TestCluster {
  const [first] = controlPlanesOf(cluster);
  return {
    ...cluster,
    machines: () => hostsOf(cluster),
    machine: (name) => (name === 'cp-0' && first !== undefined ? first : cluster.machine(name)),
  };
}
