import { describe, expect, it } from 'vitest';
import type { HostId } from '../../src/model/ids.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { checkMade } from '../../src/testing/sim/invariants.ts';
import { type Applied, apply, describeApplied } from './sim/apply.ts';
import { spoil } from './sim/drift.ts';
import { runningCluster } from './sim/founded.ts';
import { backUp, backups, restore } from './sim/restore.ts';
import { newCluster, type Shape, shapeOf } from './sim/world.ts';

// Faults that meet steps which run side by side in a new or restored cluster.

const HOURS = 12 * 3_600_000;

/** Runs `apply`. The first note with these words on each machine calls `fault`, up to `times` in all. */
function applyWith(
  sim: SimCluster,
  shape: Shape,
  words: string,
  fault: (on: HostId) => void,
  times = 1,
): Promise<Applied> {
  const [hosts, met] = [new Map<string, HostId>(), new Set<HostId>()];
  const applied = apply(sim.process(), shape, {
    request: {
      event: (event) => {
        if (event.type === 'run.started') for (const { id, on } of event.plan.steps) hosts.set(id, on);
        const on = event.type === 'step.note' && event.text.includes(words) ? hosts.get(event.step) : undefined;
        if (on === undefined || met.has(on) || met.size === times) return;
        met.add(on);
        fault(on);
      },
    },
  });
  return sim.clock.drive(applied, HOURS);
}

async function expectCompleted(sim: SimCluster, shape: Shape): Promise<void> {
  await sim.clock.advance(60_000);
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape), HOURS))).toBe('done');
  expect([...sim.violations, ...checkMade(sim)]).toEqual([]);
}

it('broken kubelets of joining control planes are named, and etcd keeps its quorum', async () => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = newCluster(shape, 1);
  const breakKubelet = (on: HostId): void => {
    const machine = sim.machines.get(on);
    spoil(sim, on, 'stop kubelet');
    machine?.putFile('/etc/broken', 'x', '644', 0);
    machine?.rejects.set('kubelet.service', { path: '/etc/broken', text: /x/, logs: 'failed to run Kubelet: broken' });
  };
  const failed = await applyWith(sim, shape, 'preparing the machine', breakKubelet, 2);
  expect(describeApplied(failed)).toMatch(/^kubelet\.ends: the kubelet on cp-[12] /);
  expect(sim.etcd.serving()).toHaveLength(3);
  for (const { rejects } of sim.machines.values()) rejects.clear();
  await expectCompleted(sim, shape);
});

describe.each(['external-3+2+1', 'stacked-3+1'])('a member of %s that rejoins after a restore', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  async function restored(): Promise<SimCluster> {
    await using own = await backups();
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    sim.stopClients();
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    return sim;
  }

  it('goes on after a short power loss, although etcd lists it and it has no data yet', async () => {
    const sim = await restored();
    const applied = await applyWith(sim, shape, 'a learner, until', (on) => sim.powerOff(on, 20_000));
    expect(describeApplied(applied)).toBe('done');
    expect([...sim.violations, ...checkMade(sim)]).toEqual([]);
  });

  it('is the first to join after a kill at its handover', async () => {
    const sim = await restored();
    expect(await applyWith(sim, shape, 'handing the member over', () => sim.killOperators())).toEqual({ is: 'died' });
    await expectCompleted(sim, shape);
  });
});
