import { rng } from '../../../src/testing/sim/random.ts';
import type { Shape } from '../sim/world.ts';
import type { LifeEvent } from './events.ts';
import type { Life } from './life.ts';

/** Tests name lower seeds, and rely on their events. */
const FIRST_SEED = 300;

/** Returns the function that sometimes draws a new endpoint, the return to the old one, or a change to or from local load balancers. It does so in a fifth of the lives. */
export function endpointEdits(seed: number): (life: Life) => LifeEvent | null {
  const r = rng(Math.imul(seed, 668_265_263) ^ 0x3243f6a8);
  const isOn = seed >= FIRST_SEED && r.chance(0.2);
  const ofKind = rng(seed ^ 0x2b7e1516);
  return ({ shape: { nodes, changed = [] } }) => {
    if (!isOn || nodes === undefined || !r.chance(0.25)) return null;
    if (nodes.balancer === 'local') return { is: 'edit', edit: { balancer: 'services' } };
    if (nodes.balancer !== undefined && ofKind.chance(0.4)) return { is: 'edit', edit: { balancer: 'local' } };
    const name = r.chance(0.7) ? 'the address of the endpoint' : 'a DNS name as the endpoint';
    return { is: 'edit', edit: changed.includes(name) ? { restores: name } : { changes: name } };
  };
}

/** Gives a fifth of the clusters local load balancers, unless they have dedicated machines for another kind. The simulation's bundle has no haproxy. */
export function withLocalBalancers(seed: number, shape: Shape): Shape {
  const { nodes, source } = shape;
  if (seed < FIRST_SEED || nodes === undefined || nodes.balancer === 'hosts' || source === 'bundle') return shape;
  return rng(Math.imul(seed, 374_761_393) ^ 0x28aed2a6).chance(0.2)
    ? { ...shape, nodes: { ...nodes, balancer: 'local' } }
    : shape;
}
