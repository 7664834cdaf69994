import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { rng } from '../../../src/testing/sim/random.ts';
import { toldBy } from '../life/follow.ts';
import type { Life } from '../life/life.ts';
import { describeApplied } from '../sim/apply.ts';
import { complaints, keelson } from './commands.ts';
import { killedNameOf, killedRestores, playKilledRestores } from './killed-restore.ts';
import type { Operator } from './operator.ts';
import { checkEnd, playing, prepare, succeeds, worksToEnd } from './play.ts';
import { changes, clusters } from './tables.ts';

const [cp0, cp1, cp2] = [hostId('cp-0'), hostId('cp-1'), hostId('cp-2')];
const MINUTE = 60_000;
const DESTROYED = ['--destroyed', cp1, '--destroyed', cp2];

async function story(
  born: Omit<Parameters<typeof playing>[0], 'seed'>,
  tell: (life: Life, operator: Operator) => Promise<void>,
): Promise<readonly string[]> {
  return (await playing({ ...born, seed: 1 }, {}, tell)).violations;
}

/** Kills the command at the first end of a step at which `isDue` holds. */
async function killed(life: Life, args: readonly string[], isDue: () => boolean): Promise<void> {
  const ended = await keelson(life, args, ({ type }) => {
    if (type === 'step.finished' && isDue()) life.sim.killOperators();
  });
  expect(describeApplied(ended)).toBe('died');
}

const twoServeRestored =
  ({ sim }: Life) =>
  (): boolean =>
    sim.vault.identity?.etcd.restoredOn !== undefined && sim.etcd.serving().length === 2;

// `node tools/soak.ts --pairs unfinished restore` plays all of them.
describe('the advice after a killed restore keeps every write that a disk has', () => {
  const r = rng(1);
  const sample = Array.from({ length: 4 }, () => ({
    ...(killedRestores[r.below(killedRestores.length)] as (typeof killedRestores)[number]),
    step: 1 + r.below(8),
  }));

  /** The list has one case for each dead end that the search has found. */
  const found = [
    { cluster: 'local', host: cp0, fault: 'is reinstalled', step: 1 },
    { cluster: 'local', host: cp0, fault: 'loses its data', step: 5 },
  ] as const;

  it.each([...found, ...sample].map((pair) => [killedNameOf(pair), pair.step, pair] as const))(
    '%s, after step %i',
    async (_name, _step, pair) => {
      expect((await playKilledRestores(pair, 1)).violations).toEqual([]);
    },
  );
});

describe('a restore is killed when the second member has rejoined', () => {
  it('status asks for that member when it loses power, and for no backup', async () => {
    const violations = await story({ shape: clusters.local }, async (life, operator) => {
      const { sim } = life;
      await killed(life, ['restore', 'FILE'], twoServeRestored(life));
      expect(sim.etcd.clientPut(cp0, 'new', 'there')).toBe(true);
      sim.powerOff(cp1);
      await sim.clock.advance(MINUTE);
      const all = await complaints(life);
      expect(all[0]?.action).toMatch(/^Bring back cp-1: etcd then continues by itself, and loses nothing\./);
      expect(JSON.stringify(all)).not.toMatch(/restore latest|restore FILE/);
      await worksToEnd(life, operator);
      expect(sim.etcd.data(cp2)?.log.map(({ key }) => key)).toContain('new');
    });
    expect(violations).toEqual([]);
  });

  it('status says that the restore is unfinished, and not that data is gone', async () => {
    const violations = await story({ shape: clusters.local }, async (life) => {
      await killed(life, ['restore', 'FILE'], twoServeRestored(life));
      await life.sim.clock.advance(MINUTE);
      const all = await complaints(life);
      expect(all[0]).toMatchObject({
        message: 'cp-2: a restore is unfinished, and the member has not rejoined yet',
        action: expect.stringMatching(/^Run keelson apply/),
      });
      expect(JSON.stringify(all)).not.toMatch(/is gone|mounted|who removed/);
    });
    expect(violations).toEqual([]);
  });
});

describe('machines that were named with --destroyed', () => {
  it('count in no majority, need the flag only once, and no advice asks for them', async () => {
    const violations = await story({ shape: clusters.stacked }, async (life, operator) => {
      await prepare(life, changes['local load balancers replace the virtual IP']);
      await succeeds(life, ['apply']);
      for (const host of [cp1, cp2]) life.sim.powerOff(host);
      const removal = /^The data is restored\. Remove cp-1 and cp-2 from cluster\.yaml, and run keelson apply /;
      for (const flags of [DESTROYED, []])
        expect(toldBy(await keelson(life, ['restore', 'FILE', ...flags])).action).toMatch(removal);
      expect(JSON.stringify(await complaints(life))).not.toMatch(/Bring |reachable again/);
      await worksToEnd(life, operator);
      expect(life.sim.etcd.serving()).toEqual([cp0]);
      await checkEnd(life, true);
    });
    expect(violations).toEqual([]);
  });

  it('are reported as a second cluster if they come back all the same', async () => {
    const violations = await story({ shape: clusters.local }, async (life) => {
      const { sim } = life;
      for (const host of [cp1, cp2]) sim.powerOff(host);
      await keelson(life, ['restore', 'FILE', ...DESTROYED]);
      for (const host of [cp1, cp2]) sim.powerOn(host);
      await sim.clock.advance(2 * MINUTE);
      const action = expect.stringMatching(/^Switch cp-1 and cp-2 off now/);
      expect((await complaints(life))[0]).toMatchObject({ code: 'status.cluster-split', severity: 'error', action });
      expect(toldBy(await keelson(life, ['apply']))).toMatchObject({ code: 'safety.cluster-id', action });
    });
    expect(violations.filter((one) => !one.startsWith('one-founding'))).toEqual([]);
  });
});

it('status and apply name reset when a control plane is lost during the first joins', async () => {
  const violations = await story({ shape: clusters.local, isNew: true }, async (life) => {
    const { sim } = life;
    await killed(life, ['apply'], () => sim.etcd.serving().length > 1);
    sim.destroy(cp0);
    await sim.clock.advance(MINUTE);
    const reset = 'If cp-0 is permanently lost, run keelson reset --except cp-0';
    expect((await complaints(life))[0]?.action).toContain(reset);
    expect(toldBy(await keelson(life, ['apply'])).action).toContain(reset);
  });
  expect(violations).toEqual([]);
});
