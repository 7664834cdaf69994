import { expect, it } from 'vitest';
import { scene } from '../testing/views/scene.ts';
import { patienceOf } from './patience.ts';

it.each([
  ['{}', { answers: 1, starts: 1, commands: 1 }],
  ['{ connect: 2s, nodeReady: 1m }', { answers: 1, starts: 1, commands: 1 }],
  ['{ connect: 1m }', { answers: 6, starts: 1, commands: 6 }],
  ['{ connect: 20s, nodeReady: 20m }', { answers: 2, starts: 4, commands: 4 }],
])('the timeouts %s let the other limits grow, and never shrink', (timeouts, factors) => {
  expect(patienceOf(scene({ spec: `  timeouts: ${timeouts}` }).view.desired.config)).toEqual(factors);
});
