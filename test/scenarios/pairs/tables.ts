import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { type Edit, listed } from '../life/edits.ts';
import type { Born } from '../life/life.ts';
import { type ConfigChange, type Shape, shapeOf } from '../sim/world.ts';

const [OLD_VERSION, NEW_VERSION] = ['v1.35.4', 'v1.36.3'];

export const clusters = {
  stacked: { ...shapeOf('stacked-3+2@services', 'packages'), version: OLD_VERSION },
  external: { ...shapeOf('external-3+2+2', 'bundle'), version: OLD_VERSION },
  local: { ...shapeOf('stacked-3+2@local', 'packages'), version: OLD_VERSION },
  trial: { ...shapeOf('stacked-3+2', 'bundle'), version: OLD_VERSION, trial: NEW_VERSION },
  single: { ...shapeOf('stacked-1+2@services', 'packages'), version: OLD_VERSION },
} satisfies Record<string, Shape>;
export type ClusterName = keyof typeof clusters;

/** Something that an operator wants. */
export interface Change {
  edit?: Edit | ((shape: Shape) => Edit);
  /** The command's arguments; `apply` by default. */
  command?: readonly string[];
  /** The days that pass before it. */
  afterDays?: number;
  /** The machine that it is about. Faults strike that one, too. */
  host?: string;
  /** What the cluster has before it. */
  needs?: readonly ConfigChange[];
  /** Whether the machines are bare. */
  isNew?: true;
  /** The clusters in which it meets faults; all by default. */
  in?: readonly ClusterName[];
}

export const changes = {
  'all machines move': { edit: { changes: 'the network of all machines' } },
  'a control plane moves': { edit: { changes: 'the address of cp-0' }, host: 'cp-0' },
  'a worker moves': { edit: { changes: 'the address of worker-0' }, host: 'worker-0', in: ['stacked', 'local'] },
  'the endpoint changes': { edit: { changes: 'the address of the endpoint' }, in: ['stacked', 'external', 'single'] },
  'local load balancers replace the virtual IP': { edit: { balancer: 'local' }, in: ['stacked'] },
  'a virtual IP replaces the local load balancers': { edit: { balancer: 'services' }, in: ['local'] },
  'the pod network is replaced': { edit: (shape) => ({ becomes: { ...shape, otherNetwork: true } }), in: ['stacked'] },
  'Kubernetes is upgraded': { edit: { version: NEW_VERSION } },
  'a trial begins': {
    edit: (shape) => ({ becomes: { ...shape, trial: NEW_VERSION } }),
    in: ['stacked', 'external', 'single'],
  },
  'a trial is rolled back': { edit: ({ trial: _, ...shape }) => ({ becomes: shape }), in: ['trial'] },
  'certificates are renewed': { command: ['certificates', 'renew'], afterDays: 2, in: ['trial'] },
  'etcd’s CA is rotated': { command: ['rotate', 'etcd-ca'], in: ['stacked', 'external', 'trial', 'single'] },
  'Kubernetes’ CA is rotated': { command: ['rotate', 'kubernetes-ca'], in: ['stacked', 'trial', 'single'] },
  'Secrets are encrypted': { edit: { encrypts: ['secrets'] }, in: ['stacked', 'external', 'trial', 'single'] },
  'a worker joins': { edit: { adds: 'worker' }, host: 'worker-2', in: ['stacked', 'local', 'trial'] },
  'a control plane joins': { edit: { adds: 'cp' } },
  'a worker is removed': { edit: { removes: 'worker-0' }, host: 'worker-0', in: ['stacked'] },
  'a control plane is removed': {
    edit: { removes: 'cp-0' },
    host: 'cp-0',
    in: ['stacked', 'external', 'local', 'trial'],
  },
  'an administrator is revoked': {
    needs: ['people and namespaces'],
    edit: { changes: 'fewer people and namespaces' },
    in: ['stacked'],
  },
  // Only the pairs of team-tables.ts have these.
  'all control planes are replaced': { edit: (shape) => ({ replaces: listed(shape, 'cp') }), in: [] },
  'the cluster is bootstrapped': { isNew: true, in: [] },
  'a backup is restored': { command: ['restore', 'FILE'], in: [] },
} satisfies Record<string, Change>;
export type ChangeName = keyof typeof changes;

export const rowOf = (change: ChangeName): Change => changes[change];
export const commandOf = (change: ChangeName): readonly string[] => rowOf(change).command ?? ['apply'];

/** Returns the cluster before a change. */
export function bornFor({ cluster, change }: Pick<Pair, 'cluster' | 'change'>): Omit<Born, 'seed'> {
  const { needs, isNew } = rowOf(change);
  return { shape: { ...clusters[cluster], ...(needs && { changed: needs }) }, ...(isNew && { isNew }) };
}

export const faults = {
  'is down': (sim, host) => sim.powerOff(host),
  'is permanently lost': (sim, host) => sim.destroy(host),
  'is reinstalled': (sim, host) => void sim.reinstall(host),
  'has a read-only disk': (sim, host) => sim.setReadOnly(host, true),
  'has an unmounted disk': (sim, host) => sim.unmount(host),
} satisfies Record<string, (sim: SimCluster, host: HostId) => void>;
export type FaultName = keyof typeof faults;

export const RESTORE = 'an earlier backup is restored';

/** The machines that faults strike in each change. Workers matter once with a shared endpoint, and once with their own. */
const victims: Readonly<Record<ClusterName, readonly string[]>> = {
  stacked: ['worker-1', 'cp-1'],
  external: ['etcd-1'],
  local: ['worker-1', 'cp-1'],
  trial: ['cp-1'],
  single: ['cp-0'],
};

export const orders = ['before', 'during', 'after'] as const;

/** A change meets a fault or a restore, which comes before, during or after it. */
export interface Pair {
  cluster: ClusterName;
  change: ChangeName;
  trouble: { is: FaultName; host: HostId } | { is: typeof RESTORE; host?: undefined };
  order: (typeof orders)[number];
}

export const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];

function troublesOf(cluster: ClusterName, { host: own }: Change): readonly Pair['trouble'][] {
  const hosts = [...new Set([...victims[cluster], ...(own === undefined ? [] : [own])])].map(hostId);
  return [{ is: RESTORE }, ...hosts.flatMap((host) => keysOf(faults).map((is) => ({ is, host })))];
}

export const pairs: readonly Pair[] = keysOf(clusters).flatMap((cluster) =>
  keysOf(changes).flatMap((change) => {
    const row = rowOf(change);
    if (row.in?.includes(cluster) === false) return [];
    return troublesOf(cluster, row).flatMap((trouble) => orders.map((order) => ({ cluster, change, trouble, order })));
  }),
);

export function nameOf({ cluster, change, trouble: { host, is }, order }: Pair): string {
  return `${cluster}: ${host === undefined ? '' : `${host} `}${is} ${order === 'during' ? 'while' : order} ${change}`;
}
