import { rng } from '../../../src/testing/sim/random.ts';
import type { LifeEvent } from './events.ts';
import type { Life } from './life.ts';

/** Tests name lower seeds, and rely on their events. */
const FIRST_SEED = 300;

/** Returns the function that sometimes draws a new endpoint, or the return to the old one. It does so in a fifth of the lives. */
export function endpointEdits(seed: number): (life: Life) => LifeEvent | null {
  const r = rng(Math.imul(seed, 668_265_263) ^ 0x3243f6a8);
  const isOn = seed >= FIRST_SEED && r.chance(0.2);
  return ({ shape: { nodes, changed = [] } }) => {
    if (!isOn || nodes === undefined || !r.chance(0.25)) return null;
    const name = r.chance(0.7) ? 'the address of the endpoint' : 'a DNS name as the endpoint';
    return { is: 'edit', edit: changed.includes(name) ? { restores: name } : { changes: name } };
  };
}
