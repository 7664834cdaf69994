import { describe, expect, it } from 'vitest';
import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import {
  apply,
  applyKilled,
  begun,
  cases,
  founded,
  planned,
  restored,
  textOf,
  titles,
  WITH_BACKUPS,
} from './etcd-set-cases.ts';

/** The most moments at which each run is cut. They differ from case to case, and runs are much like one another. */
const MOST_CUTS = 5;

describe.each(cases)('$title of an etcd on Kubernetes', ({ title, from, to, befalls }) => {
  it('is finished by the same command, wherever keelson is killed', async () => {
    const writes = await applyKilled(await begun({ from, befalls }), to);
    expect(writes).toBeGreaterThan(3);
    const every = Math.ceil(writes / MOST_CUTS);
    for (let at = 1 + (title.length % every); at <= writes; at += every) {
      const sim = await begun({ from, befalls });
      await applyKilled(sim, to, at);
      sim.pass(30);
      // The first plan may not show yet what a cut-off step has left behind.
      const ends = [await apply(sim, to), await apply(sim, to)];
      expect([at, ends, titles(await planned(sim, to)), sim.wrong]).toEqual([at, ends, [], []]);
    }
  });
});

it.each([
  [
    'another storage class',
    textOf({ storage: '{ size: 8Gi, storageClass: empty }' }),
    textOf({ storage: '{ size: 8Gi, storageClass: fast }' }),
  ],
  ['one member instead of three', textOf({}), textOf({ replicas: 1 })],
])('a founding that failed, and begins anew with %s, ends wherever keelson is killed', async (_what, wrong, right) => {
  for (let at = 1; ; at += 3) {
    const sim = await begun({ from: null });
    sim.keepNodes(1 + 2 * Number(right.includes('replicas: 3')));
    await applyKilled(sim, wrong, 6);
    sim.pass(30);
    const writes = await applyKilled(sim, right, at);
    sim.pass(30);
    const ends = [await apply(sim, right), await apply(sim, right)];
    expect([at, ends[1], titles(await planned(sim, right)), sim.wrong]).toEqual([at, 'nothing-to-do', [], []]);
    if (writes < at) return;
  }
});

it.each([
  ['', () => undefined],
  [
    ', while somebody applies the manifests all the time',
    (sim: SimSet) => sim.reconcile({ replicas: 3, updateStrategy: { rollingUpdate: { partition: 3 } } }),
  ],
])('a restore is finished by the same command, wherever keelson is killed%s', async (_what, befalls) => {
  for (let at = 1; ; at += 3) {
    const sim = await founded(WITH_BACKUPS);
    befalls(sim);
    const ended = await restored(sim, WITH_BACKUPS, sim.start(at));
    sim.pass(30);
    const plan = titles(await planned(sim, WITH_BACKUPS));
    // Before any data were replaced, apply leads back. Then only a restore does.
    if (plan.join() !== 'restore.begun')
      expect([at, await apply(sim, WITH_BACKUPS)]).toEqual([at, expect.stringMatching(/done|nothing/)]);
    expect([at, await restored(sim, WITH_BACKUPS), sim.wrong]).toEqual([at, 'done', []]);
    expect(titles(await planned(sim, WITH_BACKUPS))).toEqual([]);
    if (ended === 'done') return;
  }
});

it('a restore that was killed halfway, and killed again, never lets members start with different data', async () => {
  const killedAt = async (at: number): Promise<SimSet> => {
    const sim = await founded(WITH_BACKUPS);
    await restored(sim, WITH_BACKUPS, sim.start(at));
    sim.pass(30);
    return sim;
  };
  let halfway = 1;
  while (titles(await planned(await killedAt(halfway), WITH_BACKUPS)).join() !== 'restore.begun') halfway += 2;
  for (let at = 1; ; at += 3) {
    const sim = await killedAt(halfway + 2);
    const ended = await restored(sim, WITH_BACKUPS, sim.start(at));
    sim.pass(30);
    const plan = titles(await planned(sim, WITH_BACKUPS)).join();
    expect([at, ended, plan]).toEqual([
      at,
      ended,
      ended === 'done' ? '' : expect.stringMatching(/^(?:restore\.begun|)$/),
    ]);
    expect([at, await restored(sim, WITH_BACKUPS), sim.wrong]).toEqual([at, 'done', []]);
    if (ended === 'done') return;
  }
});
