import { type ChangeName, type ClusterName, changes, keysOf, orders, rowOf } from './tables.ts';

/** The commands that write, to machines or to the vault. */
export const writingCommands = [
  'apply',
  'rotate etcd-ca',
  'rotate kubernetes-ca',
  'rotate front-proxy-ca',
  'rotate service-account-key',
  'rotate encryption-key',
  'restore FILE',
  'certificates renew',
  'reboot --all',
  'backup create',
  'hosts trust --replace worker-1',
] as const;

const vaults = ['an old vault', 'no vault'] as const;

/** A change meets a second operator, whose cluster.yaml is from before the change. */
export interface ColleaguePair {
  is: 'colleague';
  cluster: ClusterName;
  change: ChangeName;
  command: (typeof writingCommands)[number];
  vault: (typeof vaults)[number];
  order: (typeof orders)[number];
}

const moments = [
  'no machine has it',
  'one machine has it',
  'one machine has it, and goes down',
  'all machines have it',
] as const;

/** keelson is killed while it stores a version of the vault, and its directory is lost. */
export interface KillPair {
  is: 'kill';
  cluster: ClusterName;
  change: ChangeName;
  moment: (typeof moments)[number];
  /** The number of the version within the command, from 1. By default the pair is played once for each. */
  write?: number;
}

export type TeamPair = ColleaguePair | KillPair;

/** The clusters in which a colleague meets a change, if the first one in which it makes sense is not enough. */
const met: Partial<Record<ChangeName, readonly ClusterName[]>> = {
  'all control planes are replaced': ['local', 'external'],
  // Two stacked control planes would be left, which can neither reboot nor get new keys.
  'a control plane is removed': ['external'],
  'a backup is restored': ['stacked'],
};

const colleagues = keysOf(changes).flatMap((change) =>
  (met[change] ?? rowOf(change).in?.slice(0, 1) ?? (['stacked'] as const)).flatMap((cluster) =>
    writingCommands.flatMap((command) =>
      vaults.flatMap((vault) =>
        orders.map((order): ColleaguePair => ({ is: 'colleague', cluster, change, command, vault, order })),
      ),
    ),
  ),
);

const killed: readonly ChangeName[] = [
  'the cluster is bootstrapped',
  'a worker joins',
  'a control plane joins',
  'etcd’s CA is rotated',
  'Kubernetes’ CA is rotated',
  'Secrets are encrypted',
  'a backup is restored',
];

const kills = (['stacked', 'external', 'single'] as const).flatMap((cluster) =>
  killed.flatMap((change) => moments.map((moment): KillPair => ({ is: 'kill', cluster, change, moment }))),
);

export const teamPairs: readonly TeamPair[] = [...kills, ...colleagues];

export function teamNameOf(pair: TeamPair): string {
  const { cluster, change } = pair;
  if (pair.is === 'kill') return `${cluster}: killed at a write of the vault while ${change}, when ${pair.moment}`;
  const { command, vault, order } = pair;
  const words = command.replaceAll('--', '');
  return `${cluster}: a colleague with ${vault} runs ${words} ${order === 'during' ? 'while' : order} ${change}`;
}
