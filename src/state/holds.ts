import { DEFAULT_CRI_SOCKET } from '../desired/desire.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';

/** A trait of an adopted cluster that cluster.yaml cannot express. keelson keeps it, and refuses the operations that would lose it. */
export interface Hold {
  /** A stable name, for scripts. */
  name: string;
  /** The machines that have the trait; empty if it belongs to the whole cluster. */
  hosts: readonly HostId[];
  what: string;
  /** The operations that keelson refuses. */
  blocks: readonly string[];
  lift: string;
}

/** Returns the holds of an adopted cluster, as far as the facts show them. A cluster that keelson has created has none. */
export function holdsOf({ desired }: View): readonly Hold[] {
  if (desired.cluster.adoptedAt === undefined) return [];
  if (desired.criSocket === DEFAULT_CRI_SOCKET || desired.criSocket.includes('containerd')) return [];
  return [
    {
      name: 'other-runtime',
      hosts: desired.machines.map(({ id }) => id),
      what: `The container runtime at ${desired.criSocket} is not containerd.`,
      blocks: ['upgrade', 'restore'],
      lift: 'Move the nodes to containerd, one at a time, and remove spec.runtime.criSocket.',
    },
  ];
}
