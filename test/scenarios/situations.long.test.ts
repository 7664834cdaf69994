import { describe, expect, it } from 'vitest';
import { hostId } from '../../src/model/ids.ts';
import { makePlan } from '../../src/operations/run/run.ts';
import { situationOf } from '../../src/state/situation.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { age } from './sim/ageing.ts';
import { apply, describeApplied, planOf } from './sim/apply.ts';
import { applyOnce, applyUntil, become } from './sim/changing.ts';
import { spoil } from './sim/drift.ts';
import { runningCluster } from './sim/founded.ts';
import { onePass } from './sim/rotation.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from './sim/world.ts';

// Each situation of `apply` meets each kind of work that takes several plans. One command must then leave nothing to do,
// or be refused.

const [FROM, TO] = ['v1.35.4', 'v1.36.3'];
const HOURS = 6 * 3_600_000;
const SERVERS = ['cp-0', 'cp-1', 'cp-2'].map(hostId);
const at = (version: string, text = 'stacked-3+2'): Shape => ({ ...shapeOf(text, 'bundle'), version });

interface Work {
  /** Runs while the cluster is healthy. */
  begin?: (sim: SimCluster, shape: Shape) => Promise<void>;
  edit?: (shape: Shape) => Shape;
}

const works = {
  'no other work': {},
  encryption: { edit: (shape) => ({ ...shape, encryption: ['secrets'] }) },
  'a paused rotation': {
    begin: async (sim, shape) =>
      expect(describeApplied(await onePass(sim, shape, { keys: ['service-account'] }))).toBe('done'),
  },
  'a leaving worker': { edit: (shape) => ({ ...shape, ...shapeOf('stacked-3+1', 'bundle') }) },
  'a leaving control plane': {
    edit: (shape) => ({ ...shape, ...shapeOf('stacked-4+2-cp-2', 'bundle') }),
  },
} satisfies Record<string, Work>;
type WorkName = keyof typeof works;

interface Trouble {
  cause: (sim: SimCluster) => Promise<void> | void;
  /** The state of etcd and of the API, and where the work changes it. */
  is: string;
  but?: Partial<Record<WorkName, string>>;
}

function loseMember(sim: SimCluster): void {
  const on = hostId('cp-1');
  sim.powerOff(on);
  sim.wipe(on, '/var/lib/etcd');
  sim.powerOn(on);
}

const troubles = {
  'a healthy cluster': { cause: () => {}, is: 'usable answers' },
  'no API server': {
    cause: (sim) => {
      for (const on of SERVERS) spoil(sim, on, 'remove kube-apiserver manifest');
    },
    is: 'usable silent',
  },
  'expired certificates': {
    cause: (sim) => age(sim, 366),
    is: 'usable silent',
    but: { 'a leaving control plane': 'stopped silent' },
  },
  'expired certificates after a power cut': {
    cause: async (sim) => {
      await age(sim, 366);
      for (const on of SERVERS) sim.powerOff(on, 1_000);
    },
    is: 'usable silent',
    but: { 'a leaving control plane': 'stopped silent' },
  },
  'a lost member': { cause: loseMember, is: 'usable answers' },
  'a lost member beside damaged certificates': {
    cause: async (sim) => {
      loseMember(sim);
      await sim.clock.advance(60_000);
      for (const on of SERVERS) spoil(sim, on, 'spoil server.crt');
    },
    is: 'needs-certificates answers',
  },
} satisfies Record<string, Trouble>;

interface Stage {
  goal: string;
  /** The nodes that the upgrade has left behind; absent when no upgrade has begun. */
  held?: readonly string[];
  version: string;
}

const stages = {
  'one version': { goal: 'converge', version: FROM },
  'a new version': { goal: 'upgrade', version: TO },
  'a control plane ahead': { goal: 'upgrade', held: ['cp-1', 'cp-2'], version: TO },
  'workers behind': { goal: 'converge', held: ['worker-0', 'worker-1'], version: TO },
} satisfies Record<string, Stage>;

/** Returns the code with which `apply` refuses the case; null if it has to succeed. */
function refusalOf(stage: keyof typeof stages, trouble: keyof typeof troubles, work: WorkName): string | null {
  // The leaving member keeps its damaged certificate, so only one member would work.
  const lacksQuorum = trouble.endsWith('damaged certificates') && work === 'a leaving control plane';
  if (stages[stage].goal !== 'upgrade') return lacksQuorum ? 'safety.quorum' : null;
  if (work === 'a paused rotation' || work === 'a leaving control plane') return 'change.kubernetes-version';
  // An upgrade begins only in a cluster that works. It renews certificates by itself.
  const isBroken = trouble === 'no API server' || trouble.startsWith('a lost member');
  return stage === 'a new version' && isBroken ? 'upgrade.unhealthy' : null;
}

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T & string)[];

async function situationIn(sim: SimCluster, shape: Shape): Promise<string> {
  become(sim, shape);
  const process = sim.process();
  const made = makePlan(subjectOf(shape), process.ports, { kind: 'apply' }, new AbortController().signal);
  const { goal, etcd, api } = situationOf((await sim.clock.drive(made)).view);
  process.exit();
  return `${goal} ${etcd} ${api}`;
}

async function expectAnEnd(sim: SimCluster, shape: Shape, refusal: string | null): Promise<void> {
  const end = await applyOnce(sim, shape);
  if (refusal !== null) expect(end.split(':')[0], end).toBe(refusal);
  else {
    expect(end).toMatch(/^(?:done|nothing-to-do)$/);
    expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
  }
  expect(sim.check()).toEqual([]);
}

describe.each(keysOf(stages))('with %s', (stageName) => {
  const { goal, held, version }: Stage = stages[stageName];
  describe.each(keysOf(troubles))('and %s, apply comes to an end', (troubleName) => {
    // No rotation begins while control planes have different versions.
    const possible = keysOf(works).filter((name) => name !== 'a paused rotation' || held?.includes('cp-1') !== true);
    it.each(possible)('with %s', async (workName) => {
      const { cause, is, but }: Trouble = troubles[troubleName];
      const { begin, edit = (shape) => shape }: Work = works[workName];
      const sim = await runningCluster(at(FROM), 1);
      if (held !== undefined) {
        become(sim, at(TO));
        const intent = { kind: 'apply', held: held.map(hostId) } as const;
        expect(describeApplied(await sim.clock.drive(apply(sim.process(), at(TO), { intent }), HOURS))).toBe('done');
      }
      await begin?.(sim, at(held === undefined ? FROM : TO));
      await cause(sim);
      await sim.clock.advance(60_000);
      const shape = edit(at(version));
      const state = but?.[workName] ?? is;
      const renews = goal === 'upgrade' && troubleName.includes('certificates');
      expect(await situationIn(sim, shape)).toBe(
        `${goal} ${renews ? state.replace(/^\S+/, 'needs-certificates') : state}`,
      );
      await expectAnEnd(sim, shape, refusalOf(stageName, troubleName, workName));
    });
  });
});

describe.each<Pick<Shape, 'encryption'>>([{}, { encryption: ['secrets'] }])('a bootstrap with %j ends', (more) => {
  const shape = { ...at(TO, 'external-1+1+2'), ...more };

  it('from new machines', async () => {
    const sim = newCluster(shape, 1);
    expect(await situationIn(sim, shape)).toBe('bootstrap usable absent');
    await expectAnEnd(sim, shape, null);
  });

  it('after an interruption, with a worker that leaves', async () => {
    const sim = newCluster(shape, 1);
    expect(await applyUntil(sim, shape, () => sim.kube.server(hostId('cp-0')).is === 'ready')).toBe(true);
    const fewer = { ...at(TO, 'external-1+1+1'), ...more };
    expect(await situationIn(sim, fewer)).toBe('bootstrap usable answers');
    await expectAnEnd(sim, fewer, null);
  });
});
