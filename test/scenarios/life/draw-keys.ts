import { clusterKeyNames } from '../../../src/ports/vault.ts';
import type { Rng } from '../../../src/testing/sim/random.ts';
import { type Shape, shapeOf } from '../sim/world.ts';
import { membersOf } from './edits.ts';
import type { LifeEvent } from './events.ts';
import type { Life } from './life.ts';
import { aMinute, applies, colleague, edits, restores, wipe } from './told.ts';

const shapes = ['stacked-1+1', 'stacked-3+1', 'external-1+1+1', 'external-3+1+1'] as const;

/** Returns one pass of a rotation: of etcd's CA, or of some of Kubernetes' keys. */
function drawPass(r: Rng, stolen: boolean): LifeEvent {
  const keys = r.chance(0.4) ? [] : clusterKeyNames.filter(() => r.chance(0.7));
  const intent = { kind: 'rotate' as const, ...(keys.length > 0 && { keys }), ...(stolen && { stolen }) };
  return { ...applies, is: 'run', intent };
}

/** The features of lives in which keys, backups and vaults get out of step. Each needs too many events to happen by chance. */
export const keyFeatures = {
  thefts: (r) => drawPass(r, true),
  'whole rotations': (r) => Array<LifeEvent>(3).fill(drawPass(r, r.chance(0.5))),
  'etcd grows': (_r, { shape }) => {
    const more = edits({ adds: shape.nodes?.topology === 'stacked' ? 'cp' : 'etcd' });
    return membersOf(shape).length < 3 ? [more, more, applies] : [];
  },
  'a member leaves': (_r, { shape }) => edits({ removes: membersOf(shape).at(-1) ?? '' }),
  'a colleague restores': (_r, { shape }) => [colleague('desk-2'), wipe(membersOf(shape)[0] ?? ''), aMinute, restores],
} satisfies Record<string, (r: Rng, life: Life) => LifeEvent | readonly LifeEvent[]>;

/** Returns the cluster of such a life. */
export function drawKeysShape(r: Rng): Shape {
  return shapeOf(r.pick(shapes), 'preinstalled');
}
