import { memberHosts } from '../../config/members.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { ZONE } from '../../desired/nodes.ts';

export { supportedUntil } from '../../desired/kubernetes-versions.ts';

/** The machines as cluster.yaml describes them. HTML reports show findings and steps on a diagram of these machines. */
export interface Layout {
  kubernetesVersion: string;
  machines: readonly PlacedMachine[];
}

export interface PlacedMachine {
  name: string;
  address: string;
  zone: string | null;
  roles: readonly string[];
  /** Whether the machine has a member of etcd, as the control planes of a stacked cluster do. */
  isMember: boolean;
}

export function layoutOf(config: ClusterConfig): Layout {
  const members = new Set(memberHosts(config).map(({ name }) => name));
  return {
    kubernetesVersion: config.spec.kubernetesVersion,
    machines: config.spec.hosts.map(({ name, address, zone, labels, roles }) => ({
      name,
      address,
      zone: zone ?? labels[ZONE] ?? null,
      roles,
      isMember: members.has(name),
    })),
  };
}
