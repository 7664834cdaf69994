import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const at = (text: string, version: string): Shape => ({ ...shapeOf(text, 'bundle'), version });
const to = (text: string): Shape => ({ ...at(text, 'v1.36.3'), through: ['v1.35.4'] });

/** The calls of an apply that brings a machine in the place of a dead one, and then upgrades the others. */
const WHOLE = 900;

it.each(['the same', 'another'])(
  'a machine with %s name takes the place of a dead one, cut off at any call',
  async (named) => {
    const wrong: string[] = [];
    for (let cut = 30; cut < WHOLE; cut += 61) {
      const sim = await runningCluster(at('stacked-3+1', 'v1.35.4'), cut);
      const dead = hostId(`cp-${cut % 3}`);
      if (cut % 2 === 0) {
        const isHalf = () => [...sim.machines.keys()].some((id) => sim.kube.versionOn(id) === 'v1.36.3');
        await applyUntil(sim, to('stacked-3+1'), isHalf);
      }
      sim.powerOff(dead);
      await sim.clock.advance(60_000);
      if (named === 'the same') sim.replace(dead);
      else sim.destroy(dead);
      const changed = named === 'the same' ? to('stacked-3+1') : to(`stacked-4+1-${dead}`);
      await applyUntil(sim, changed, (call) => call === cut);
      const end = await applyOnce(sim, changed);
      const found = [...sim.check(), ...otherVersions(sim), ...checkMade(sim)];
      if (!['done', 'nothing-to-do'].includes(end) || found.length > 0)
        wrong.push(`${cut}: ${[end, ...found].join('; ')}`);
    }
    expect(wrong).toEqual([]);
  },
);
