import type { TestCluster } from '../../e2e/harness.ts';

/** Writes these control planes and the worker into cluster.yaml. The first control plane gets the highest priority for the virtual IP. */
export function listControlPlanes(cluster: TestCluster, names: readonly string[]): void {
  const host = (name: string, role: string) => ({ name, address: cluster.machine(name).address, roles: [role] });
  cluster.editConfig(({ spec }) => {
    spec.hosts = [...names.map((name) => host(name, 'control-plane')), host('worker-0', 'worker')];
  });
}
