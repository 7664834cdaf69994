import { describe, expect, it } from 'vitest';
import { liveAsTold } from '../life/play.ts';
import type { Fault } from '../sim/fault.ts';
import type { ApplyAct } from '../sim/under-fire.ts';
import { shapeOf } from '../sim/world.ts';

// Cuts an upgrade off at many calls, and lets machines lose power at many moments of it. The same command has to finish it, and the simulation's invariants hold
// meanwhile.

const FROM = { ...shapeOf('stacked-3+1', 'bundle'), version: 'v1.35.4' };
/** The calls of a whole upgrade, and its milliseconds. */
const WHOLE = { calls: 1_150, ms: 80_000 };

/** Upgrades such a cluster once for each of these numbers, and returns what was wrong. */
async function violationsOf(numbers: readonly number[], act: (number: number) => ApplyAct): Promise<readonly string[]> {
  const found: string[] = [];
  for (const seed of numbers) {
    const upgrade = { is: 'edit', edit: { version: 'v1.36.3' } } as const;
    const { violations } = await liveAsTold({ seed, shape: FROM }, [upgrade, act(seed)]);
    found.push(...violations.map((violation) => `${seed}: ${violation}`));
  }
  return found;
}

describe('an upgrade comes to its end by the same command', () => {
  it('after it was cut off at any call', async () => {
    const cut = (at: number): ApplyAct => ({
      is: 'apply',
      cuts: [{ at, form: at % 2 === 0 ? 'reply-lost' : 'still-running' }],
      events: [],
    });
    expect(await violationsOf(numbers(5, WHOLE.calls, 93), cut)).toEqual([]);
  });

  it.each(['cp-0', 'cp-1', 'cp-2', 'worker-0'])('after %s lost power at any moment', async (host) => {
    const fault: Fault = { is: 'power-off', host, backMs: 9_000 };
    const off = (afterMs: number): ApplyAct => ({ is: 'apply', cuts: [], events: [], timed: [{ afterMs, fault }] });
    expect(await violationsOf(numbers(900, WHOLE.ms, 19_300), off)).toEqual([]);
  });

  it('after a second operator took it over', async () => {
    const meet = (at: number): ApplyAct => {
      const sleeps = { at, is: 'pause', ms: 300_000 } as const;
      return { is: 'apply', cuts: [], events: [sleeps], rival: { at, steals: true } };
    };
    expect(await violationsOf(numbers(60, WHOLE.calls, 270), meet)).toEqual([]);
  });
});

function numbers(from: number, to: number, every: number): number[] {
  return Array.from({ length: Math.ceil((to - from) / every) }, (_, n) => from + n * every);
}
