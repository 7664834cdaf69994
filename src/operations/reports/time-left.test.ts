import { expect, it } from 'vitest';
import type { PlannedStep } from '../../plan/types.ts';
import type { StepReport } from './run-report.ts';
import { timeLeft } from './time-left.ts';

const MINUTE = 60_000;
const params = { from: 'v1.35.4', to: 'v1.36.3' };
const budget = { name: 'workers', atOnce: 10 };
const workers = Array.from({ length: 200 }, (_, n) => ({
  id: `${n}`,
  kind: 'worker-upgraded',
  risk: 'disruptive',
  params,
  budget,
})) as unknown as PlannedStep[];
const at = (minutes: number): string => new Date(minutes * MINUTE).toISOString();

it('assumes two minutes for each batch of drained workers', () => {
  expect(timeLeft(workers)).toBe(40 * MINUTE);
});

it('takes the time of the workers that are done, less the time of those in progress', () => {
  const states = [
    { state: 'changed', startedAt: at(0), endedAt: at(5) },
    { state: 'running', startedAt: at(5), endedAt: null },
  ];
  const reported = workers.map(({ id }, n) => ({
    id,
    ...(states[Math.floor(n / 10)] ?? { state: 'waiting', startedAt: null }),
  }));
  expect(timeLeft(workers, reported as StepReport[], 7 * MINUTE)).toBe((19 * 5 - 2) * MINUTE);
});

it('says nothing about a plan that disturbs no node', () => {
  expect(timeLeft(workers.map((step) => ({ ...step, kind: 'node-settings' })))).toBeNull();
});
