import { expect, it } from 'vitest';
import { failuresIn, isServedSince, isServedSteadily } from './requests.ts';

const log = (...lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

it('measures a failure from its first request to the next good one', () => {
  const text = log(
    'start 1 ',
    'ok 2 0',
    'failed 11 1',
    'failed 12 1',
    'ok 13 0.5',
    'ok 15 0',
    'failed 20 0',
    'ok 21 0',
  );
  expect(failuresIn(text)).toEqual([
    { from: 10, seconds: 2.5 },
    { from: 20, seconds: 1 },
  ]);
});

it('counts a failure that a reboot has cut off, but not the boot itself', () => {
  const text = log('start 1 ', 'ok 2 0', 'failed 11 1', 'failed 14 1', 'start 50 ', 'failed 51 1', 'ok 60 0');
  expect(failuresIn(text)).toEqual([{ from: 10, seconds: 4 }]);
  expect([isServedSince(text, 59), isServedSince(text, 61)]).toEqual([true, false]);
});

it('does not call an agent served whose requests reach only some pods', () => {
  const some = ['start 1 ', 'ok 2 0', 'failed 3 1', 'ok 4 0', 'ok 6 0'];
  expect([log(), log(...some), log(...some, 'ok 8 0')].map(isServedSteadily)).toEqual([false, false, true]);
});
