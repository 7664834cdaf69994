import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { statusReport } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { describeApplied } from '../sim/apply.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import { type Backups, backUp, backups, putBack, restore } from '../sim/restore.ts';
import { configOf, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// cluster.yaml changes while an apply is unfinished.

const shape = (text: string): Shape => shapeOf(text, 'preinstalled');

async function statusOf(sim: SimCluster, of: Shape): Promise<string> {
  sim.reconfigure(configOf(of));
  const process = sim.process();
  const signal = new AbortController().signal;
  const made = await sim.clock.drive(makePlan(subjectOf(of), process.ports, { kind: 'apply' }, signal));
  process.exit();
  const { findings } = statusReport(made, new Map(), sim.clock.now());
  return findings.map(({ message }) => message).join('\n');
}

function expectMade(sim: SimCluster): void {
  expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
}

const isLearner = (sim: SimCluster, host: string) => (): boolean =>
  sim.etcd.process(hostId(host)) !== null &&
  [...sim.machines.keys()].some((id) => sim.etcd.data(id)?.members.some(({ learner }) => learner) === true);

describe('a machine that was half joined, and that cluster.yaml no longer lists', () => {
  it.each([
    ['3', '4', 'etcd-3'],
    ['external-3+1+1', 'external-4+1+1', 'etcd-3'],
    ['stacked-3+1', 'stacked-5+1', 'cp-3'],
  ])('leaves with its member and its keys, and status names it: %s to %s', async (before, more, host) => {
    const sim = await runningCluster(shape(before), 1);
    expect(await applyUntil(sim, shape(more), isLearner(sim, host))).toBe(true);
    expect(await statusOf(sim, shape(before))).toContain(host);
    expect(await applyOnce(sim, shape(before))).toBe('done');
    expect(await applyOnce(sim, shape(before))).toBe('nothing-to-do');
    expectMade(sim);
  });

  it.each([
    ['worker-1', 'stacked-1+1', 'stacked-1+2'],
    ['lb-2', 'stacked-1+1@hosts:2', 'stacked-1+1@hosts:3'],
  ])('leaves when it has only its first file: %s', async (host, before, more) => {
    const sim = await runningCluster(shape(before), 1);
    const record = (): boolean => sim.machines.get(hostId(host))?.files.has('/etc/keelson/host.json') === true;
    expect(await applyUntil(sim, shape(more), record)).toBe(true);
    expect(await statusOf(sim, shape(before))).toContain(host);
    expect(await applyOnce(sim, shape(before))).toBe('done');
    expect(await applyOnce(sim, shape(before))).toBe('nothing-to-do');
    expectMade(sim);
  });

  it.each([
    ['another machine is listed instead', '5-etcd-3'],
    ['none is', '3'],
  ])('leaves like any dead machine when it dies with its vote, and %s', async (_what, after) => {
    const sim = await runningCluster(shape('3'), 1);
    const dead = hostId('etcd-3');
    expect(await applyUntil(sim, shape('4'), () => sim.etcd.serving().includes(dead))).toBe(true);
    sim.destroy(dead);
    expect(await applyOnce(sim, shape(after))).toBe('done');
    expect(await applyOnce(sim, shape(after))).toBe('nothing-to-do');
    expectMade(sim);
  });

  it('leaves when it had come in the place of a dead one, under the same name', async () => {
    const sim = await runningCluster(shape('3'), 1);
    sim.replace(hostId('etcd-2'));
    sim.powerOn(hostId('etcd-2'));
    expect(await applyUntil(sim, shape('3'), isLearner(sim, 'etcd-2'))).toBe(true);
    expect(await applyOnce(sim, shape('3-etcd-2'))).toBe('done');
    expect(await applyOnce(sim, shape('3-etcd-2'))).toBe('nothing-to-do');
    expectMade(sim);
  });
});

describe('a restore after machines were half joined', () => {
  let own: Backups;
  beforeAll(async () => {
    own = await backups();
  });
  afterAll(() => own[Symbol.asyncDispose]());

  it.each([
    ['1', '3', 'etcd'],
    ['stacked-1+1', 'stacked-3+1', 'cp'],
  ])('stops them, too, so that one cluster is left: %s', async (few, many, role) => {
    const sim = await runningCluster(shape(few), 1);
    const file = await backUp(sim, shape(few), own);
    expect(await applyUntil(sim, shape(many), () => sim.etcd.serving().length === 3)).toBe(true);
    sim.reconfigure(configOf(shape(few)));
    sim.ending = true;
    expect(describeApplied(await restore(sim, sim.process(), shape(few), file, own))).toBe('done');
    expect(sim.etcd.serving()).toEqual([`${role}-0`]);
    expect(await putBack(sim, shape(few))).toBe('nothing-to-do');
    expectMade(sim);
  });
});

describe('a control plane that has to join again', () => {
  it.each(['cp-0', 'cp-1'])('does so in one apply after somebody’s kubeadm reset: %s', async (host) => {
    const sim = await runningCluster(shape('stacked-3+1'), 1);
    kubeadmReset(sim, host);
    expect(await applyOnce(sim, shape('stacked-3+1'))).toBe('done');
    expect(await applyOnce(sim, shape('stacked-3+1'))).toBe('nothing-to-do');
    expectMade(sim);
  });

  it('does so in one apply when it is listed again after it was cleared', async () => {
    const sim = await runningCluster(shape('stacked-3+1'), 1);
    const cleared = (): boolean => !sim.machines.get(hostId('cp-1'))?.files.has('/etc/keelson/host.json');
    expect(await applyUntil(sim, shape('stacked-3+1-cp-1-cp-2'), cleared)).toBe(true);
    expect(await applyOnce(sim, shape('stacked-3+1'))).toBe('done');
    expect(await applyOnce(sim, shape('stacked-3+1'))).toBe('nothing-to-do');
    expectMade(sim);
  });
});
