import { expect, it, vi } from 'vitest';
import { memoize, rememberedByIdentity } from './memoize.ts';

it('asks once for each text, and again after it has forgotten', () => {
  const make = vi.fn((text: string) => text.length);
  const ask = memoize(make, 2);
  expect([ask('a'), ask('a'), ask('bb'), ask('bb')]).toEqual([1, 1, 2, 2]);
  expect(make).toHaveBeenCalledTimes(2);
  expect([ask('ccc'), ask('a')]).toEqual([3, 1]);
  expect(make).toHaveBeenCalledTimes(4);
});

it('answers with undefined each time anew', () => {
  const make = vi.fn(() => undefined);
  const ask = memoize(make);
  ask('a');
  ask('a');
  expect(make).toHaveBeenCalledTimes(2);
});

it('asks once for each object, even if two objects are equal', () => {
  const make = vi.fn((list: readonly number[]) => list.length);
  const ask = rememberedByIdentity(make);
  const list = [1];
  expect([ask(list), ask(list), ask([1])]).toEqual([1, 1, 1]);
  expect(make).toHaveBeenCalledTimes(2);
});
