import { cutForms } from '../../../src/testing/sim/gate.ts';
import type { Rng } from '../../../src/testing/sim/random.ts';
import { type Shape, shapeOf } from '../sim/world.ts';
import type { LifeEvent } from './events.ts';
import { applies, days, edits } from './told.ts';

const shapes = [
  '5',
  'stacked-1+1',
  'stacked-3+1',
  'stacked-3+1@services',
  'stacked-3+1@pods',
  'stacked-3+1@hosts:2',
  'external-3+2+1@kube-vip',
] as const;

/** Returns a cluster in which one control plane or all machines get other addresses. The runs that follow are killed, and power fails between them. */
export function drawMove(r: Rng): { shape: Shape; first: LifeEvent[] } {
  const shape = shapeOf(r.pick(shapes), 'preinstalled');
  const isOne = shape.nodes !== undefined && r.chance(0.3);
  const first = [
    days(r.pick([1, 1, 340, 370])),
    edits({ changes: isOne ? 'the address of cp-0' : 'the network of all machines' }),
  ];
  for (let left = r.below(4); left > 0; left -= 1) {
    if (r.chance(0.4)) first.push({ is: 'power-cut', backMs: 5_000 });
    first.push({ is: 'wait', ms: r.pick([20_000, 1_000_000]) });
    first.push({ is: 'apply', cuts: [{ at: 1 + r.below(400), form: r.pick(cutForms) }], events: [] });
  }
  return { shape, first: [...first, { is: 'wait', ms: 60_000 }, applies] };
}
