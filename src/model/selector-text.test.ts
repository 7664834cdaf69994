import { expect, it } from 'vitest';
import { selects } from './label-selector.ts';
import { parseSelector } from './selector-text.ts';

const labels = { pool: 'gpu', 'topology.kubernetes.io/zone': 'a', empty: '' };

it.each([
  ['pool=gpu', true],
  ['pool == gpu, empty=', true],
  ['pool!=gpu', false],
  ['other!=gpu', true],
  ['topology.kubernetes.io/zone in (b, a),!spot', true],
  ['pool notin (cpu,gpu)', false],
  ['empty', true],
  ['!empty', false],
])('%s selects as in kubectl', (text, isSelected) => {
  const selector = parseSelector(text);
  expect(selector && selects(selector, labels)).toBe(isSelected);
});

it.each(['', 'a,', 'a=b=c', 'a in b', 'a in ()', '!a=b', 'worker-*', 'a b'])('“%s” is no selector', (text) => {
  expect(parseSelector(text)).toBeNull();
});
