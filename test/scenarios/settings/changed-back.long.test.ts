import { expect, it } from 'vitest';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// cluster.yaml changes, its apply dies at any call, and cluster.yaml changes again: back to what it was, or to something else.

interface Change {
  from: string;
  to: string;
  /** By default what it was before. */
  later?: string;
  /** How many calls the apply makes, about. */
  calls: number;
}

const changes: readonly Change[] = [
  { from: '3', to: '5', calls: 400 },
  { from: '5', to: '5-etcd-0-etcd-1', calls: 260 },
  { from: '3', to: '4-etcd-0', calls: 280 },
  { from: '3', to: '4-etcd-0', later: '5-etcd-1-etcd-3', calls: 280 },
  { from: '3', to: '4-etcd-0', later: '6-etcd-0-etcd-1-etcd-2', calls: 280 },
  { from: '3', to: '3-etcd-0-etcd-1', calls: 180 },
  { from: 'stacked-3+1', to: 'stacked-5+1', calls: 1080 },
  { from: 'stacked-1+1', to: 'stacked-3+1', calls: 940 },
  { from: 'stacked-3+1', to: 'stacked-3+1-cp-1-cp-2', calls: 600 },
  { from: 'stacked-3+1', to: 'stacked-4+1-cp-0', calls: 1140 },
];

const shape = (text: string): Shape => shapeOf(text, 'preinstalled');

async function converges(sim: SimCluster, to: Shape): Promise<void> {
  let last = '';
  for (let tries = 0; tries < 4 && last !== 'nothing-to-do'; tries += 1) last = await applyOnce(sim, to);
  expect(last).toBe('nothing-to-do');
  expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
}

it.each(changes)('$from to $to, cut off, and changed again', async ({ from, to, later = from, calls }) => {
  for (const part of [0.1, 0.35, 0.6, 0.85]) {
    const sim = await runningCluster(shape(from), 1);
    const at = Math.round(part * calls);
    expect(await applyUntil(sim, shape(to), (call) => call === at)).toBe(true);
    await converges(sim, shape(later));
  }
});

const three = shape('3');
const { config, ...others } = subjectOf(three);
const elsewhere: Subject = {
  ...others,
  config: { ...config, spec: { ...config.spec, etcd: { ...config.spec.etcd, dataDir: '/srv/etcd' } } },
};

it.each<[what: string, to: Shape, subject: Subject | undefined, calls: readonly number[]]>([
  ['the data directory', three, elsewhere, [40, 120, 200, 280]],
  ['the address of a member', { ...three, changed: ['the address of etcd-1'] }, undefined, [30, 70, 110]],
])('%s changes, and changes back', async (_what, to, subject, calls) => {
  for (const at of calls) {
    const sim = await runningCluster(three, 1);
    expect(await applyUntil(sim, to, (call) => call === at, subject)).toBe(true);
    await converges(sim, three);
  }
});
