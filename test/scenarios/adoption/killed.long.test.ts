import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { undoAdoption } from '../../../src/operations/unmanaged/end-adoption.ts';
import { shapeOf } from '../sim/world.ts';
import { adoptIn, applyIn, finishIn, newFile, planIn } from './adopting.ts';
import { editAsUsual, madeByHand } from './by-hand.ts';
import { tracesIn } from './traces.ts';

async function byHand() {
  const sim = await madeByHand(shapeOf('stacked-1+1', 'preinstalled'));
  await editAsUsual(sim);
  return sim;
}

it('adopt may be killed at any call: the machines have no trace, and the same command goes on or --undo removes the files', async () => {
  const sim = await byHand();
  const whole = sim.process();
  await adoptIn(sim, newFile(), { process: whole });
  const empty = (await byHand()).vault;
  let leftFiles = 0;
  for (let at = 1; at < whole.gate.calls(); at += 1) {
    const file = newFile();
    sim.vault = empty;
    expect(await adoptIn(sim, file, { process: sim.process({ cuts: [{ at, form: 'reply-lost' }] }) })).toBeNull();
    sim.vault = empty;
    expect(tracesIn(sim)).toEqual([]);
    if (readdirSync(dirname(file)).length === 0) continue;
    leftFiles += 1;
    if (at % 2 === 0) expect(await adoptIn(sim, file)).toMatchObject({ cluster: 'lab' });
    await undoAdoption({ file }, async () => true);
    expect(readdirSync(dirname(file))).toEqual([]);
  }
  expect(leftFiles).toBeGreaterThan(4);
});

it('adopt --finish may be killed at any call: --undo is refused once a machine has a trace, and --finish goes on', async () => {
  let killed = 0;
  for (let at = 1; ; at += 1) {
    const [sim, file] = [await byHand(), newFile()];
    await adoptIn(sim, file);
    const form = at % 2 === 0 ? 'reply-lost' : 'not-run';
    if ((await finishIn(sim, file, sim.process({ cuts: [{ at, form }] }))).is !== 'died') break;
    killed += 1;
    if (tracesIn(sim).length > 0)
      await expect(undoAdoption({ file }, async () => true)).rejects.toThrow(/cannot be undone/);
    expect((await finishIn(sim, file)).is).toMatch(/^(?:done|nothing-to-do)$/);
    expect(readdirSync(dirname(file))).not.toContain('cluster.yaml.adopting');
    if (at % 10 === 0) {
      expect(await applyIn(sim, file)).toBe('done');
      expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
    }
    expect(sim.violations).toEqual([]);
  }
  expect(killed).toBeGreaterThan(10);
});
