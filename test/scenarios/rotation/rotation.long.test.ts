import { expect, it } from 'vitest';
import { cutForms } from '../../../src/testing/sim/gate.ts';
import { describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { shapeOf } from '../sim/world.ts';

/** Cuts one pass off at a call, and gives the same command again. Returns what went wrong. */
async function cutIn(text: string, pass: number, at: number, undo?: true): Promise<readonly string[]> {
  const shape = shapeOf(text, 'preinstalled');
  const form = cutForms[at % cutForms.length] ?? 'not-run';
  const sim = await runningCluster(shape, at);
  const before = sim.vault.ca?.certificate ?? '';
  for (let n = 0; n < pass; n += 1) await onePass(sim, shape);
  await onePass(sim, shape, { cuts: [{ at, form }] });
  await sim.rest();
  const isOver = pass === 2 && !sim.vault.rotation;
  const canTurn = undo === true && sim.vault.rotation?.pass !== 'drop' && sim.vault.rotation;
  const last = isOver ? 'done' : describeApplied(await rotate(sim, shape, canTurn ? { undo: true } : {}));
  await sim.clock.advance(20_000);
  const wanted = canTurn ? before : (sim.vault.ca?.certificate ?? '');
  const wrong = [...(last === 'done' ? [] : [last]), ...notOf(sim, wanted)];
  sim.stopClients();
  return wrong.map((what) => `pass ${pass}, ${at} ${form}: ${what}`);
}

it.each([
  ['3', 0, 23],
  ['3', 1, 23],
  ['3', 2, 23],
  ['external-3+2+1', 0, 101],
  ['external-3+2+1', 1, 101],
  ['external-3+2+1', 2, 101],
  ['stacked-3+1', 0, 101],
  ['stacked-3+1', 1, 101],
  ['stacked-3+1', 2, 101],
])('a pass that is cut off anywhere goes on by the same command: %s, after %i passes', async (text, pass, every) => {
  const wrong: string[] = [];
  for (let at = 3 + pass; at <= every * 5; at += every) wrong.push(...(await cutIn(text, pass, at)));
  expect(wrong).toEqual([]);
});

it.each([0, 1])('a pass that is cut off can be undone at once, after %i passes', async (pass) => {
  const wrong: string[] = [];
  for (let at = 5; at <= 150; at += 31) wrong.push(...(await cutIn('3', pass, at, true)));
  expect(wrong).toEqual([]);
});
