import { expect, it } from 'vitest';
import { liveAsTold } from '../life/play.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

// Cuts an upgrade over three minor versions off at calls from its whole length. The same command has to finish it.

it.each([
  { text: 'stacked-3+1', first: 40 },
  { text: 'external-3+1+1', first: 190 },
])(
  'an upgrade from 1.33 to 1.36 of $text comes to its end after it was cut off at any call',
  async ({ text, first }) => {
    const from: Shape = { ...shapeOf(text, 'bundle'), version: 'v1.33.13', etcdTag: '3.5.32-0' };
    const shape: Shape = { ...shapeOf(text, 'bundle'), version: 'v1.36.3', through: ['v1.34.9', 'v1.35.6'] };
    const found: string[] = [];
    for (let at = first; at < 2_600; at += 610) {
      const cuts = [{ at, form: at % 20 === 0 ? 'reply-lost' : 'still-running' }] as const;
      const { violations } = await liveAsTold({ seed: at, shape: from }, [
        { is: 'edit', edit: { becomes: shape } },
        { is: 'apply', cuts, events: [] },
      ]);
      found.push(...violations.map((violation) => `${at}: ${violation}`));
    }
    expect(found).toEqual([]);
  },
);
