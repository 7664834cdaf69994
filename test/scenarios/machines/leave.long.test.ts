import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { cutForms } from '../../../src/testing/sim/gate.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { apply, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { configOf, type Shape, shapeOf } from '../sim/world.ts';

const HOURS = 6 * 3_600_000;

interface Change {
  from: string;
  to: string;
  dead?: string;
  /** The name of a machine that is gone, and that another machine has now. */
  another?: string;
  /** A machine whose etcd has lost its data. */
  wiped?: string;
  /** The distance between the calls at which a run is cut: the test cuts only a sample of all calls. */
  stride: number;
}

async function changed(
  { from, to, dead, another, wiped }: Change,
  seed: number,
): Promise<{ sim: SimCluster; shape: Shape }> {
  const sim = await runningCluster(shapeOf(from, 'preinstalled'), seed);
  const shape = shapeOf(to, 'preinstalled');
  if (dead !== undefined) {
    sim.destroy(hostId(dead));
    await sim.clock.advance(60_000);
  }
  sim.reconfigure(configOf(shape));
  if (another !== undefined) {
    sim.replace(hostId(another));
    await sim.clock.advance(60_000);
  }
  if (wiped !== undefined) sim.wipe(hostId(wiped), '/var/lib/etcd');
  return { sim, shape };
}

describe.each<Change>([
  { from: 'stacked-1+2', to: 'stacked-1+2-worker-0', stride: 141 },
  { from: 'stacked-1+2', to: 'stacked-1+3-worker-0', dead: 'worker-0', stride: 291 },
  { from: 'stacked-3+1', to: 'stacked-4+1-cp-0^cp-3', stride: 633 },
  { from: 'stacked-3+1', to: 'stacked-4+1-cp-0', dead: 'cp-0', stride: 633 },
  { from: 'stacked-3+1', to: 'stacked-3+1', another: 'cp-0', stride: 381 },
  { from: 'stacked-3+1', to: 'stacked-3+1', wiped: 'cp-0', stride: 87 },
  { from: '3', to: '4-etcd-0', stride: 27 },
  { from: '3', to: '4-etcd-0', dead: 'etcd-0', stride: 15 },
  { from: '3', to: '3', wiped: 'etcd-0', stride: 9 },
  { from: '1', to: '3', stride: 27 },
  { from: '3', to: '1', stride: 27 },
  { from: 'stacked-1+1@hosts', to: 'stacked-1+1-lb-0@hosts:3', stride: 69 },
  { from: 'stacked-1+1@hosts:1', to: 'stacked-1+1-lb-0@hosts:2', stride: 87 },
])('from $from to $to, killed at any call', (change) => {
  it('goes on where it was', async () => {
    const { sim: whole, shape } = await changed(change, 1);
    const counted = whole.process();
    expect(describeApplied(await whole.clock.drive(apply(counted, shape), HOURS))).toBe('done');
    const calls = counted.gate.calls();
    expect(calls).toBeGreaterThan(50);
    for (let n = 0; 1 + n * change.stride < calls; n += 1) {
      const form = cutForms[n % cutForms.length] ?? 'not-run';
      await cutAndGoOn(change, 1 + n * change.stride, form);
    }
  });
});

async function cutAndGoOn(change: Change, at: number, form: (typeof cutForms)[number]): Promise<void> {
  const { sim, shape } = await changed(change, at);
  await sim.clock.drive(apply(sim.process({ cuts: [{ at, form }] }), shape), HOURS);
  await sim.rest();
  let last = '';
  for (let tries = 0; tries < 5 && last !== 'nothing-to-do'; tries += 1) {
    last = describeApplied(await sim.clock.drive(apply(sim.process(), shape), HOURS));
    await sim.clock.advance(20_000);
  }
  const shown = await planOf(sim, shape);
  const steps = 'plan' in shown ? shown.plan.steps.map(({ title }) => title) : shown.refusals.map(({ code }) => code);
  expect([at, form, last, steps, sim.check(), checkMade(sim)]).toEqual([at, form, 'nothing-to-do', [], [], []]);
}

describe('all machines of a load balancer are replaced at once', () => {
  it('and at every moment one of them can have the virtual IP', async () => {
    const { sim, shape } = await changed(
      { from: 'stacked-1+1@hosts', to: 'stacked-1+1-lb-0-lb-1@hosts:4', stride: 1 },
      1,
    );
    const serving = (): number =>
      [...sim.machines.values()].filter((machine) =>
        ['haproxy.service', 'keepalived.service'].every((name) => machine.units.get(name)?.state === 'active'),
      ).length;
    const seen = new Set<number>();
    const process = sim.process({ onCall: () => seen.add(serving()) });
    expect(describeApplied(await sim.clock.drive(apply(process, shape), HOURS))).toBe('done');
    expect([...seen].toSorted()).toEqual([2, 3, 4]);
    expect([sim.check(), checkMade(sim)]).toEqual([[], []]);
  });
});

it('a dead load balancer, on which nothing is done, is named among the machines that leave', async () => {
  const { sim, shape } = await changed(
    { from: 'stacked-1+1@hosts', to: 'stacked-1+1-lb-0@hosts', dead: 'lb-0', stride: 1 },
    1,
  );
  const shown = await planOf(sim, shape);
  if (!('plan' in shown)) throw new Error(shown.refusals.map(({ message }) => message).join());
  expect(shown.plan.leaving).toEqual([
    { host: 'lb-0', address: '10.77.0.40', role: 'load-balancer', answers: false, replaced: false },
  ]);
  expect(shown.plan.steps.filter(({ on }) => on === 'lb-0')).toEqual([]);
});
