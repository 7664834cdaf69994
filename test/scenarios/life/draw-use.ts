import type { Rng } from '../../../src/testing/sim/random.ts';
import { type Shape, shapeOf } from '../sim/world.ts';
import { listed } from './edits.ts';
import type { LifeEvent } from './events.ts';
import type { Life } from './life.ts';
import { type App, apps } from './workloads.ts';

const shapes = ['stacked-1+2', 'stacked-1+3', 'stacked-3+2', 'external-1+1+2'] as const;
const undisturbed = { cuts: [], events: [] } as const;
const newVersion = { is: 'edit', edit: { version: 'v1.36.3' } } as const;

/** The features of a cluster in use. */
export const useFeatures = {
  workloads: (r) => ({ is: 'deploy', app: r.pick(apps) }),
  'repaired agents': () => ({ is: 'repair-agents' }),
  'overloaded API servers': (r) => ({ is: 'overload', ms: r.pick([5_000, 120_000, 900_000]) }),
  'the next version': () => newVersion,
  'workers stay behind': (r, { shape }) => {
    const except = listed(shape, 'worker').filter((_, n) => n === 0 || r.chance(0.5));
    return [newVersion, { is: 'apply', ...undisturbed, except }];
  },
  'more workers': () => ({ is: 'edit', edit: { adds: 'worker' } }),
  'the next version with another control plane': () => [newVersion, { is: 'edit', edit: { adds: 'cp' } }],
  'all machines reboot': () => ({ is: 'run', intent: { kind: 'reboot', which: 'all', hosts: [] }, ...undisturbed }),
} satisfies Record<string, (r: Rng, life: Life) => LifeEvent | readonly LifeEvent[]>;

/** Returns a cluster in use that has an upgrade before it, and the events with which its users fill it. */
export function drawUse(r: Rng): { shape: Shape; first: LifeEvent[] } {
  const shape: Shape = {
    ...shapeOf(r.pick(shapes), r.pick(['bundle', 'packages'])),
    version: 'v1.35.4',
    ...(r.chance(0.6) ? { patched: true } : {}),
    ...(r.chance(0.3) ? { changed: ['five workers at a time'] } : {}),
  };
  const troubled: readonly App[] = ['frozen', 'lone-policy', 'mesh'];
  const deployed = apps.filter((app) => r.chance(troubled.includes(app) ? 0.25 : 0.6));
  return { shape, first: deployed.map((app) => ({ is: 'deploy', app })) };
}
