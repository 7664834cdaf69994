import type { Pair } from './tables.ts';

interface Exception {
  why: string;
  applies: (pair: Pair) => boolean;
  /** The refusals that say so. */
  codes: readonly string[];
}

/** The pairs in which keelson does not go on while the fault lasts, although a worker never blocks others and a minority never keeps the cluster down. */
export const byDesign: readonly Exception[] = [
  {
    why: 'a new Kubernetes CA must reach every kubelet before the old one goes',
    applies: ({ change }) => change === 'Kubernetes’ CA is rotated',
    codes: ['rotate.not-ready', 'rotate.not-proved'],
  },
  {
    why: 'a node that keeps the old pod network would be cut off from all others',
    applies: ({ change }) => change === 'the pod network is replaced',
    codes: ['change.setting'],
  },
  {
    why: 'a control plane moves only together with its member of etcd, and that needs all other members',
    applies: ({ change, trouble: { host } }) =>
      /^(?:all machines move|a control plane moves)$/.test(change) && !host?.startsWith('worker'),
    codes: ['host.unreachable', 'host.read-only', 'safety.not-mounted'],
  },
];
