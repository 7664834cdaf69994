import { expect, it } from 'vitest';
import { parseMoment, untilNext } from './duration.ts';

it.each([
  ['2h', '2026-03-01T10:00:00.000Z'],
  ['1h30m', '2026-03-01T10:30:00.000Z'],
  ['59d', '2026-01-01T12:00:00.000Z'],
  ['2026-02-03', '2026-02-03T00:00:00.000Z'],
  ['2026-02-03 14:05:06Z', '2026-02-03T14:05:06.000Z'],
  ['2026-02-03T14:00+02:00', '2026-02-03T12:00:00.000Z'],
  ['2026-13-03', undefined],
  ['yesterday', undefined],
])('the time %s is %s', (text, time) => {
  expect(parseMoment(text, new Date('2026-03-01T12:00:00Z'))?.toISOString()).toBe(time);
});

it('a time of day is the next one on the local clock', () => {
  const evening = new Date(2026, 0, 31, 22, 30);
  expect(['23:00', '5:00', '22:30'].map((time) => untilNext(time, evening) / 60_000)).toEqual([30, 390, 1440]);
});
