import { expect, it } from 'vitest';
import { ticksOf, useOf } from './processors.ts';

const stat = (used: number, idle: number, stolen: number): string =>
  `cpu  ${used} 0 0 ${idle} 0 0 0 ${stolen} 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\n`;

it('tells how busy the CPUs were, and the worst that others took away', () => {
  const readings = [stat(100, 50, 0), stat(1_100, 1_050, 0), stat(1_600, 1_050, 500), stat(3_100, 1_550, 500)];
  expect(useOf(readings.map(ticksOf))).toEqual({ busy: 60, stolen: 50 });
});
