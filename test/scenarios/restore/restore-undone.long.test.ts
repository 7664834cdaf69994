import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Backups, backUp, backups, putBack, restore } from '../sim/restore.ts';
import { configOf, type Shape, shapeOf } from '../sim/world.ts';

// A restore is interrupted when all data is put aside, and `restore --undo` takes it back.

const shape = (text: string): Shape => shapeOf(text, 'preinstalled');

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

/** A cluster that a restore has stopped. The last `dead` members are permanently lost, and there is one write since the backup. */
async function interrupted(of: Shape, dead: number): Promise<SimCluster> {
  const sim = await runningCluster(of, 1);
  const file = await backUp(sim, of, own);
  sim.stopClients();
  const members = sim.etcd.serving();
  expect(sim.etcd.clientPut(members[0] ?? hostId(''), 'since', 'there')).toBe(true);
  await sim.clock.advance(5_000);
  sim.ending = true;
  const there = members.slice(0, members.length - dead);
  for (const host of members.slice(there.length)) sim.destroy(host);
  await sim.clock.advance(30_000);
  const process = sim.process({
    onCall: () => {
      if (there.every((host) => sim.etcd.data(host) === undefined)) sim.killOperators();
    },
  });
  expect(describeApplied(await restore(sim, process, of, file, own))).toBe('died');
  await sim.clock.advance(30_000);
  return sim;
}

async function undo(sim: SimCluster, of: Shape) {
  sim.reconfigure(configOf(of));
  const applied = await sim.clock.drive(apply(sim.process(), of, { intent: { kind: 'put-back' } }), 6 * 3_600_000);
  await sim.clock.advance(30_000);
  return applied;
}

async function expectAsBefore(sim: SimCluster, of: Shape): Promise<void> {
  sim.reconfigure(configOf(of));
  expect(await putBack(sim, of)).toBe('nothing-to-do');
  for (const host of sim.etcd.serving()) expect(sim.etcd.data(host)?.log.map(({ key }) => key)).toContain('since');
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
}

it.each([
  ['3', 1, '3-etcd-2'],
  ['5', 2, '5-etcd-3-etcd-4'],
  ['stacked-3+1', 1, 'stacked-3+1-cp-2'],
])(
  'etcd works at once, although apply refuses while machines are away (%s without %i, then %s)',
  async (text, dead, left) => {
    const sim = await interrupted(shape(text), dead);
    expect(describeApplied(await undo(sim, shape(text)))).toBe('done');
    expect(sim.etcd.serving()).toHaveLength(shape(text).members - dead);
    // The way that apply names.
    expect(await planOf(sim, shape(text))).toHaveProperty('refusals.0.code', 'host.unreachable');
    await expectAsBefore(sim, shape(left));
  },
);

describe('cluster.yaml was changed since', () => {
  it.each([
    ['3', '3-etcd-2'],
    ['3', '4-etcd-0'],
    ['1', '3'],
    ['stacked-3+1', 'stacked-3+1-cp-0'],
  ])('apply makes the change afterwards: %s to %s', async (before, after) => {
    const sim = await interrupted(shape(before), 0);
    expect(describeApplied(await undo(sim, shape(after)))).toBe('done');
    await expectAsBefore(sim, shape(after));
  });

  it.each([
    ['3', '1'],
    ['1', '2-etcd-0'],
    ['stacked-3+1', 'stacked-1+1'],
  ])('it is refused without the members that the quorum needs: %s to %s', async (before, after) => {
    const sim = await interrupted(shape(before), 0);
    sim.reconfigure(configOf(shape(after)));
    expect(await planOf(sim, shape(after))).toMatchObject({
      refusals: [{ code: 'safety.all-data-gone', action: expect.stringMatching('restore --undo') }],
    });
    const refused = await undo(sim, shape(after));
    expect([codeOf(refused), describeApplied(refused)]).toEqual([
      'safety.quorum',
      expect.stringMatching('cluster.yaml no longer lists'),
    ]);
    // The way that the message names.
    expect(describeApplied(await undo(sim, shape(before)))).toBe('done');
    await expectAsBefore(sim, shape(after));
  });
});
