import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { describeApplied } from '../sim/apply.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { reset } from '../sim/reset.ts';
import { newCluster, shapeOf, subjectOf } from '../sim/world.ts';

// A run stores the vault on a new machine before that gets its host record.

const three = shapeOf('3', 'preinstalled');

function unclaimedCopies({ machines }: SimCluster): string[] {
  const all = [...machines.values()];
  return all.filter(({ files }) => files.has(paths.vaultCopy) && !files.has(paths.record)).map(({ id }) => id);
}

it('a reset removes the vault from machines that a killed first apply has not claimed', async () => {
  const sim = newCluster(three, 1);
  expect(await applyUntil(sim, three, () => unclaimedCopies(sim).length === 3)).toBe(true);
  sim.ending = true;
  expect(describeApplied(await sim.clock.drive(reset(sim.process(), subjectOf(three))))).toBe('done');
  const left = [...sim.machines.values()].flatMap((machine) => machine.children(paths.stateDirectory));
  expect(left).toEqual([]);
});

it('a machine that leaves before it was claimed keeps no vault', async () => {
  const sim = await runningCluster(three, 1);
  expect(await applyUntil(sim, shapeOf('4', 'preinstalled'), () => unclaimedCopies(sim).length > 0)).toBe(true);
  expect([await applyOnce(sim, three), await applyOnce(sim, three)]).toEqual(['done', 'nothing-to-do']);
  expect([unclaimedCopies(sim), sim.check(), checkMade(sim)]).toEqual([[], [], []]);
});
