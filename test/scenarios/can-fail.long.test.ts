import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { hostId } from '../../src/model/ids.ts';
import type { IntentOf } from '../../src/plan/types.ts';
import type { ClusterKeyName } from '../../src/ports/vault.ts';
import { type Invariant, invariants } from '../../src/testing/sim/invariant.ts';
import type { LifeEvent } from './life/events.ts';
import type { Born } from './life/life.ts';
import { liveAgain } from './life/play.ts';
import type { Fault } from './sim/fault.ts';
import { runningCluster } from './sim/founded.ts';
import { keyMutations } from './sim/key-mutations.ts';
import { lateMutations } from './sim/late-mutations.ts';
import { mutations as first } from './sim/mutations.ts';
import type { UnderFire } from './sim/under-fire.ts';
import { useMutations } from './sim/use-mutations.ts';
import { shapeOf } from './sim/world.ts';

// A simulation that finds nothing proves nothing. Each of these faults removes one of the things that keep keelson safe, and a short life has to find it.
// `tools/soak.long.test.ts` shows that random lives find faults, too.
const mutations = { ...first, ...lateMutations, ...useMutations, ...keyMutations };
/** The call at which a fault shows differs from version to version, and so does what fails at the end of a life. */
const MOST_LIVES = 40;

interface Planted {
  fault: keyof typeof mutations;
  invariant: Invariant;
  born: Omit<Born, 'seed'>;
  /** What happens in the life with this number, from 1. The faults then end, and keelson runs until all is well. */
  events?: (life: number) => readonly LifeEvent[];
}

const strikes = (fault: Fault): LifeEvent => ({ is: 'fault', fault });
const edits = (host: string): Fault => ({ is: 'drift', host, drift: 'edit manifest' });
const apply = (fire: Partial<UnderFire> = {}): LifeEvent => ({ is: 'apply', cuts: [], events: [], ...fire });
/** The operator's computer sleeps at this call, and another operator takes the lock. */
const takenOver = (at: number): LifeEvent => ({
  is: 'apply',
  cuts: [],
  events: [{ at, is: 'pause', ms: 300_000 }],
  rival: { at, steals: true },
});
const restore: LifeEvent = { is: 'restore', cuts: [], events: [] };
const upgrade: LifeEvent = { is: 'edit', edit: { version: 'v1.36.3' } };

const pass = (intent: Omit<IntentOf<'rotate'>, 'kind'>): LifeEvent => ({
  is: 'run',
  intent: { kind: 'rotate', ...intent },
  cuts: [],
  events: [],
});
const allPasses = (...keys: readonly ClusterKeyName[]): readonly LifeEvent[] => [
  pass({ keys }),
  pass({ keys }),
  pass({ keys }),
];

const small = { shape: shapeOf('stacked-1+1', 'preinstalled') };
const etcd = { shape: shapeOf('3', 'preinstalled') };
const bare = { ...etcd, isNew: true };
const stacked = { shape: shapeOf('stacked-3+1', 'preinstalled') };
const older = { shape: { ...shapeOf('stacked-3+1', 'bundle'), version: 'v1.35.4' } };
const inUse = { shape: { ...shapeOf('stacked-1+2', 'bundle'), version: 'v1.35.4', patched: true } } as const;
const gate = 'a feature gate with which v1.35 does not start';

const planted: readonly Planted[] = [
  {
    fault: 'the timers do nothing, and the operator’s clock stands still',
    invariant: 'status-tells',
    born: etcd,
    events: () => [{ is: 'edit', edit: { changes: 'backups by the machines' } }, apply(), { is: 'age', days: 3 }],
  },
  {
    fault: 'a run takes steps that nobody was shown',
    invariant: 'shown-is-run',
    born: etcd,
    events: (life) => [strikes(edits('etcd-0')), apply({ events: [{ at: 7 + life, ...edits('etcd-1') }] })],
  },
  { fault: 'looking at a file changes its time', invariant: 'asking-is-free', born: etcd },
  { fault: 'the journal is written after the act', invariant: 'journal-first', born: bare },
  {
    fault: 'the fence is not looked at',
    invariant: 'one-writer',
    born: bare,
    events: (life) => [takenOver(170 + 4 * life)],
  },
  {
    fault: 'nobody asks for the lock before the API is written to',
    invariant: 'one-writer',
    born: stacked,
    events: (life) => [{ is: 'edit', edit: { removes: 'cp-2' } }, takenOver(164 + 8 * life)],
  },
  {
    fault: 'data and an old vault do not keep a founding off',
    invariant: 'no-write-lost',
    born: etcd,
    events: () => [
      ...['etcd-0', 'etcd-1', 'etcd-2'].map((host) => strikes({ is: 'wipe', host })),
      strikes({ is: 'vault', to: 'without a serial' }),
      apply(),
      strikes({ is: 'vault', to: 'right' }),
    ],
  },
  {
    fault: 'members are hardened with the full list',
    invariant: 'no-write-lost',
    born: etcd,
    events: () => [
      strikes({ is: 'power-off', host: 'etcd-1', backMs: 19_000 }),
      { is: 'wait', ms: 7_000 },
      strikes({ is: 'restart-leader', backMs: 50_000 }),
      strikes({ is: 'wipe', host: 'etcd-0' }),
      { is: 'wait', ms: 45_000 },
    ],
  },
  {
    fault: 'no rule looks at the quorum',
    invariant: 'quorum-kept',
    born: etcd,
    events: (life) => [
      strikes(edits('etcd-2')),
      apply({ events: [{ at: 38 + 4 * life, is: 'cut-off', host: 'etcd-0', from: 'peers', ms: 100_000 }] }),
    ],
  },
  {
    fault: 'an upgrade goes on after a failed control plane',
    invariant: 'quorum-kept',
    born: older,
    events: (life) => [
      upgrade,
      apply({ events: [{ at: 400 + 50 * life, is: 'cut-off', host: 'cp-1', from: 'peers', ms: 200_000 }] }),
    ],
  },
  {
    fault: 'kubeadm makes an authority of its own',
    invariant: 'one-authority',
    born: { shape: shapeOf('stacked-1+1', 'preinstalled'), isNew: true },
    events: () => [apply()],
  },
  { fault: 'the authority’s key comes with the certificates', invariant: 'keys-in-place', born: bare },
  {
    fault: 'machines join without a record',
    invariant: 'keys-in-place',
    born: etcd,
    events: (life) => [
      { is: 'edit', edit: { adds: 'etcd' } },
      apply({ cuts: [{ at: 60 + 20 * life, form: 'reply-lost' }] }),
    ],
  },
  {
    fault: 'the vault stays on the operator’s computer',
    invariant: 'keys-stored',
    born: etcd,
    events: () => [pass({})],
  },
  { fault: 'the journal tells all that a step has seen', invariant: 'secrets-kept', born: bare },
  {
    fault: 'machines that have the virtual IP are not told of others',
    invariant: 'one-virtual-ip',
    born: { shape: shapeOf('stacked-1+1@hosts:1', 'preinstalled') },
    events: () => [{ is: 'edit', edit: { becomes: shapeOf('stacked-1+1@hosts:2', 'preinstalled') } }, apply()],
  },
  { fault: 'a command that failed has said nothing', invariant: 'failed-is-not-absent', born: etcd },
  { fault: 'whole directories are emptied', invariant: 'others-left-alone', born: bare },
  {
    fault: 'certificates that differ are left alone',
    invariant: 'comes-to-its-end',
    born: etcd,
    events: () => [{ is: 'age', days: 350 }],
  },
  { fault: 'a restore stops no other members', invariant: 'one-founding', born: etcd, events: () => [restore] },
  {
    fault: 'each restore makes the same etcd cluster',
    invariant: 'comes-to-its-end',
    born: { shape: shapeOf('1', 'preinstalled') },
    events: () => [restore, restore],
  },
  { fault: 'a backup lacks the last writes', invariant: 'no-write-lost', born: etcd, events: () => [restore] },
  {
    fault: 'a new member joins before the dead one goes',
    invariant: 'quorum-kept',
    born: etcd,
    events: () => [strikes({ is: 'destroy', host: 'etcd-0' })],
  },
  {
    fault: 'new certificates restart all members at once',
    invariant: 'quorum-kept',
    born: stacked,
    events: () => [{ is: 'age', days: 350 }],
  },
  {
    fault: 'workers get a new version before control planes',
    invariant: 'versions-fit',
    born: older,
    events: () => [upgrade, apply()],
  },
  {
    fault: 'an upgrade goes on after a failed control plane',
    invariant: 'servers-back',
    born: { shape: { ...older.shape, version: 'v1.34.2', changed: [gate] } },
    events: () => [{ is: 'edit', edit: { version: 'v1.35.4' } }, apply(), { is: 'edit', edit: { restores: gate } }],
  },
  {
    fault: 'a restore does not count the members that it cannot see',
    invariant: 'one-founding',
    born: etcd,
    events: () => [
      { is: 'split', near: ['etcd-2'], ms: 3_600_000 },
      { is: 'edit', edit: { replaces: ['etcd-0', 'etcd-1'] } },
      restore,
    ],
  },
  {
    fault: 'a restore does not ask whose the machines are',
    invariant: 'others-left-alone',
    born: etcd,
    events: () => [{ is: 'given-away', host: 'etcd-1' }, restore],
  },
  {
    fault: 'a restore deletes the data that it replaces',
    invariant: 'no-write-lost',
    born: etcd,
    events: () => [{ is: 'wait', ms: 10_000 }, restore],
  },
  {
    fault: 'new keys sign before they are trusted',
    invariant: 'one-authority',
    born: stacked,
    events: () => [{ is: 'run', intent: { kind: 'rotate', keys: ['service-account'] }, cuts: [], events: [] }],
  },
  {
    fault: 'certificates come from the other CA during a rotation',
    invariant: 'comes-to-its-end',
    born: etcd,
    events: () => [
      { is: 'run', intent: { kind: 'rotate' }, cuts: [], events: [] },
      { is: 'age', days: 350 },
    ],
  },
  {
    fault: 'a backup from the future stands for all later ones',
    invariant: 'timers-work',
    born: { shape: { ...shapeOf('1', 'preinstalled'), changed: ['backups to a file server'] } },
    events: () =>
      [30 * 86_400_000, 0].flatMap((aheadMs) => [
        { is: 'clock', host: 'etcd-0', aheadMs },
        { is: 'age', days: 1 },
      ]),
  },
  {
    fault: 'the lock of a killed run stops renewals for ever',
    invariant: 'timers-work',
    born: { shape: { ...etcd.shape, changed: ['renewal and maintenance by the machines'] } },
    events: (life) => [
      strikes(edits('etcd-0')),
      apply({ cuts: [{ at: 30 + 4 * life, form: 'reply-lost' }] }),
      { is: 'age', days: 366 },
    ],
  },
  {
    fault: 'kubeadm writes the kubelet’s configuration without its patches',
    invariant: 'patches-kept',
    born: inUse,
    events: () => [upgrade],
  },
  {
    fault: 'a node is done when it is Ready',
    invariant: 'workloads-kept',
    born: inUse,
    events: () => [{ is: 'deploy', app: 'blog' }, { is: 'deploy', app: 'mesh' }, upgrade],
  },
  {
    fault: 'joins and renewals wait until no worker is behind',
    invariant: 'upkeep-first',
    born: inUse,
    events: () => {
      const held: LifeEvent = { is: 'apply', cuts: [], events: [], except: ['worker-0'] };
      return [upgrade, held, { is: 'age', days: 330 }, held];
    },
  },
  {
    fault: 'a reboot has a drain of its own, which knows no webhooks',
    invariant: 'workloads-kept',
    born: inUse,
    events: () => [
      { is: 'deploy', app: 'lone-policy' },
      { is: 'run', intent: { kind: 'reboot', which: 'all', hosts: [] }, cuts: [], events: [] },
    ],
  },
  {
    fault: 'pods that cannot be listed count as absent',
    invariant: 'drained-first',
    born: inUse,
    events: () => [{ is: 'deploy', app: 'shop' }, upgrade, { is: 'overload', ms: 900_000 }, apply()],
  },
  {
    fault: 'a restore does not ask which keys the backup’s objects have',
    invariant: 'one-authority',
    born: small,
    events: () => [...allPasses('kubernetes-ca'), restore],
  },
  {
    fault: 'the vault forgets thefts',
    invariant: 'status-tells',
    born: small,
    events: () => [pass({ keys: ['kubernetes-ca'], stolen: true })],
  },
  {
    fault: 'a restore accepts an old vault',
    invariant: 'one-founding',
    born: { shape: shapeOf('external-1+1+1', 'preinstalled') },
    events: () => [
      { is: 'edit', edit: { adds: 'etcd' } },
      { is: 'edit', edit: { adds: 'etcd' } },
      apply(),
      { is: 'colleague', at: 'desk-2', takes: 'nothing' },
      strikes({ is: 'wipe', host: 'etcd-0' }),
      restore,
      { is: 'colleague', at: 'desk', takes: 'nothing' },
    ],
  },
  {
    fault: 'a stolen CA waits for a third member',
    invariant: 'status-tells',
    born: stacked,
    events: () => [pass({ stolen: true }), { is: 'edit', edit: { removes: 'cp-2' } }],
  },
  {
    fault: 'the pod network keeps its token',
    invariant: 'one-authority',
    born: small,
    events: () => allPasses('service-account'),
  },
];

async function firstViolation({ fault, invariant, born, events }: Planted): Promise<string | undefined> {
  for (let seed = 1; seed <= MOST_LIVES; seed += 1) {
    const happening = events?.(seed) ?? [];
    const { violations } = await liveAgain({ ...born, seed }, happening, mutations[fault]);
    const violation = violations.find((v) => v.startsWith(`${invariant}: `));
    if (violation === undefined) continue;
    // Without the planted fault there must be nothing to find.
    expect((await liveAgain({ ...born, seed }, happening)).violations).toEqual([]);
    return violation;
  }
  return undefined;
}

it('each invariant has a fault that was planted for it, and stands in ARCHITECTURE.md', () => {
  // pairs/pairs.long.test.ts plants the dead ends.
  expect(new Set([...planted.map(({ invariant }) => invariant), 'no-dead-end'])).toEqual(new Set(invariants));
  const text = readFileSync(join(import.meta.dirname, '../../ARCHITECTURE.md'), 'utf8');
  const table = text.slice(text.indexOf('| invariant |'));
  expect([...table.matchAll(/^\| `([a-z-]+)` \|/gm)].map(([, name]) => name)).toEqual([...invariants]);
});

describe('a life finds that', () => {
  it.each(planted)('$fault ($invariant)', async (plant) => {
    expect(await firstViolation(plant)).toMatch(`${plant.invariant}: `);
  });

  it.each(['stacked-1+1', 'stacked-3+1'])('kubeadm’s own manifests of etcd stay as they are: %s', async (text) => {
    const { policy } = mutations['kubeadm’s own manifests of etcd stay as they are'];
    const sim = await runningCluster(shapeOf(text, 'preinstalled'), 1, policy);
    expect(sim.check()).toEqual([]);
    sim.wipe(hostId('cp-0'), '/var/lib/etcd');
    sim.powerOff(hostId('cp-0'), 5_000);
    await sim.clock.advance(90_000);
    expect(sim.check().join()).toMatch(/^one-founding: 2 etcd clusters were founded/);
    // Its API server answers, but from a store that holds nothing of the cluster.
    const server = sim.kube.server(hostId('cp-0'));
    expect(server.is === 'ready' && server.store.all('ConfigMap')).toEqual([]);
    sim.stopClients();
  });
});
