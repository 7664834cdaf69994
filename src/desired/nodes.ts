import type { ClusterConfig, Role } from '../config/schema.ts';
import { type HostId, hostId } from '../model/ids.ts';

export type NodeRole = 'control-plane' | 'worker';

/** Whether a machine of this role is a node of the Kubernetes cluster. */
export function isNodeRole(role: Role): role is NodeRole {
  return role === 'control-plane' || role === 'worker';
}

export interface Taint {
  key: string;
  /** The taint's value; empty when it has none. */
  value: string;
  effect: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
}

/** A machine of the Kubernetes cluster, as configured. */
export interface Node {
  host: HostId;
  /** The name of the Node object, and of the machine's etcd member if it has one. */
  name: string;
  address: string;
  role: NodeRole;
  /** The labels in cluster.yaml, without those that kubeadm sets itself. */
  labels: ReadonlyMap<string, string>;
  taints: readonly Taint[];
  group?: string;
  /** Set on a control plane that cluster.yaml also lists as a worker. */
  isAlsoWorker?: true;
}

/** The taint that kubeadm gives every control plane by default. */
export const CONTROL_PLANE_TAINT: Taint = {
  key: 'node-role.kubernetes.io/control-plane',
  value: '',
  effect: 'NoSchedule',
};

export const ZONE = 'topology.kubernetes.io/zone';

/** Returns the nodes: control planes first, then workers, each role in the order of the file. `kubeadm init` runs on the first node. */
export function nodesOf({ spec }: ClusterConfig): readonly Node[] {
  return (['control-plane', 'worker'] as const).flatMap((role) =>
    spec.hosts
      .filter((host) => host.roles[0] === role)
      .map(({ name, address, roles, labels, taints, zone, group }) => {
        const common = group === undefined ? undefined : spec.groups?.[group];
        return {
          host: hostId(name),
          name,
          address,
          role,
          labels: new Map(
            Object.entries({ ...common?.labels, ...(zone !== undefined && { [ZONE]: zone }), ...labels }),
          ),
          taints: taints ?? common?.taints ?? (roles.includes('worker') ? [] : [CONTROL_PLANE_TAINT]),
          ...(group !== undefined && { group }),
          ...(role === 'control-plane' && roles.includes('worker') && { isAlsoWorker: true as const }),
        };
      }),
  );
}
