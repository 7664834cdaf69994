import { describe, expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import type { LeavingMachine, Plan } from '../../plan/types.ts';
import { applyPlan } from '../../testing/views/plan.ts';
import { stackedConfig } from '../../testing/views/stacked.ts';
import { refuseUnnamed, unnamedRemovals } from './confirm-removal.ts';

const listed = { hosts: stackedConfig().spec.hosts.map(({ name, address }) => ({ host: hostId(name), address })) };

function planOf(...names: readonly string[]): Plan {
  const leaving = names.map((name): LeavingMachine => {
    return { host: hostId(name), address: '10.0.0.1', role: 'worker', answers: true, replaced: false };
  });
  return applyPlan([], names.length === 0 ? {} : { leaving });
}

describe('without a question', () => {
  it.each([
    ['no machine', planOf(), []],
    ['one that nobody named', planOf('worker-8'), []],
    [
      'two that were named, and one that has left already',
      planOf('worker-8', 'worker-9'),
      ['worker-9', 'worker-8', 'gone'],
    ],
  ])('%s may leave', (_, plan, named) => {
    expect(() => refuseUnnamed(plan, unnamedRemovals(plan, listed, named), named)).not.toThrow();
  });

  it.each([
    [
      'two, where one was not named',
      planOf('worker-8', 'worker-9'),
      ['worker-8'],
      '--remove worker-8 --remove worker-9',
    ],
    ['one, where another name was given', planOf('worker-8'), ['wroker-8'], '--remove worker-8'],
  ])('%s, may not leave', (_, plan, named, flags) => {
    expect(() => refuseUnnamed(plan, unnamedRemovals(plan, listed, named), named)).toThrow(
      expect.objectContaining({ code: 'leave.unnamed', action: expect.stringContaining(flags) }),
    );
  });
});

it('does not let a machine be named that stays', () => {
  expect(() => unnamedRemovals(planOf('worker-8'), listed, ['worker-8', 'cp-1'])).toThrow(
    expect.objectContaining({ code: 'usage', message: expect.stringContaining('cp-1') }),
  );
});
