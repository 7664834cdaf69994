import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { isDisturbing, startProbe } from '../../../src/operations/run/write-probe.ts';
import { runningCluster } from '../sim/founded.ts';
import { configOf, policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const { signal } = new AbortController();

async function probed(text: string, maxGapMs?: number) {
  const shape = shapeOf(text, 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const { ports } = sim.process();
  const plan = (wanted: Shape) =>
    sim.clock.drive(makePlan(subjectOf(wanted), ports, { kind: 'apply' }, signal, policy));
  const { view } = await plan(shape);
  return { sim, shape, plan, view, probe: startProbe(ports, view, maxGapMs) };
}

it('writes to etcd and to the API, and tells how long a write had to wait while a machine was away', async () => {
  const { sim, probe } = await probed('stacked-3+1');
  await sim.clock.advance(5_000);
  sim.powerOff(hostId('cp-0'), 8_000);
  await sim.clock.advance(30_000);
  const { etcd, api } = await sim.clock.drive(probe.end());
  for (const one of [etcd, api]) {
    expect(one?.lost).toBe(0);
    expect(one?.writes).toBeGreaterThan(50);
    expect(one?.longestMs).toBeLessThan(8_000);
  }
  expect(Object.keys(etcd.errors)).not.toEqual([]);
  expect(probe.exceeded.aborted).toBe(false);
});

it('tells how long DNS did not answer', async () => {
  const { sim, probe } = await probed('stacked-1+1');
  await sim.clock.advance(2_000);
  sim.powerOff(hostId('cp-0'), 8_000);
  await sim.clock.advance(60_000);
  const { dns } = await sim.clock.drive(probe.end());
  expect(dns?.lookups).toBeGreaterThan(50);
  expect(dns?.longestMs).toBeGreaterThan(8_000);
  expect(dns?.unanswered).toBeUndefined();
});

it('says when a write has waited for longer than it may', async () => {
  const { sim, probe } = await probed('3', 2_000);
  await sim.clock.advance(5_000);
  expect(probe.exceeded.aborted).toBe(false);
  for (const name of ['etcd-0', 'etcd-1']) sim.powerOff(hostId(name), 10_000);
  await sim.clock.advance(9_000);
  expect(probe.exceeded.aborted).toBe(true);
  await sim.clock.advance(30_000);
  const { etcd, api, dns } = await sim.clock.drive(probe.end());
  expect(dns).toBeUndefined();
  expect(etcd.longestMs).toBeGreaterThan(9_000);
  expect([etcd.lost, api, etcd.unanswered]).toEqual([0, undefined, undefined]);
});

it('says when nobody has answered the last write', async () => {
  const { sim, probe } = await probed('3');
  for (const name of ['etcd-0', 'etcd-1']) sim.powerOff(hostId(name), 60_000);
  await sim.clock.advance(9_000);
  expect((await sim.clock.drive(probe.end())).etcd.unanswered).toBe(true);
});

it('counts the last write as answered when the end of the run has repaired the cluster', async () => {
  const { sim, view, probe } = await probed('3');
  await sim.clock.drive(probe.end());
  const { ports } = sim.process();
  let isFull = true;
  const put: typeof ports.etcd.put = (...args) =>
    isFull ? Promise.reject(new Error('database space exceeded')) : ports.etcd.put(...args);
  const ofRepair = startProbe({ ...ports, etcd: { ...ports.etcd, put } }, view);
  await sim.clock.advance(3_100);
  isFull = false;
  const { etcd } = await sim.clock.drive(ofRepair.end());
  expect([etcd.writes, etcd.lost, etcd.unanswered]).toEqual([1, 0, undefined]);
  expect(etcd.longestMs).toBeGreaterThan(3_000);
});

it('is wanted for a plan that disturbs a cluster in use', async () => {
  const { sim, shape, plan, view, probe } = await probed('stacked-3+1');
  await sim.clock.drive(probe.end());
  const changed: Shape = { ...shape, changed: ['an argument of etcd'] };
  sim.reconfigure(configOf(changed));
  const { result } = await plan(changed);
  const steps = result.ok ? result.plan : null;
  if (steps === null) throw new Error('refused');
  expect(isDisturbing(view, steps)).toBe(true);
  expect(isDisturbing(view, { ...steps, steps: steps.steps.filter(({ risk }) => risk === 'safe') })).toBe(false);
});
