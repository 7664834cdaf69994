import { expect, it } from 'vitest';
import { hostId, OPERATOR, type StepId } from '../model/ids.ts';
import { plannedStep } from '../testing/views/plan.ts';
import type { PlannedStep } from './types.ts';
import { mayStartAfterFailure } from './workers.ts';

function step(kind: string, on: string, risk: PlannedStep['risk'] = 'safe'): PlannedStep {
  const host = on === 'operator' ? OPERATOR : hostId(on);
  return plannedStep(kind, { id: `${kind} ${on}` as StepId, on: host, risk });
}

const steps = [
  step('bundle-programs', 'cp-0'),
  step('bundle-programs', 'worker-0'),
  step('bundle-programs', 'worker-1'),
  step('kubelet-service', 'worker-1', 'disruptive'),
  step('worker-join', 'worker-0'),
  step('worker-join', 'worker-1'),
  step('nodes-ready', 'operator'),
];
const goingOn = (inUse: boolean, failed: PlannedStep[]): string[] =>
  steps.filter(mayStartAfterFailure(failed, (host) => host.startsWith('worker'), inUse)).map(({ id }) => id);
const after = (...failed: PlannedStep[]): string[] => goingOn(false, failed);

it('lets all others go on when a worker fails, and disturbs nobody then', () => {
  const others = ['bundle-programs cp-0', 'bundle-programs worker-1', 'worker-join worker-1', 'nodes-ready operator'];
  expect(after(step('bundle-programs', 'worker-0'))).toEqual(others);
  expect(after(step('worker-join', 'worker-0'))).toEqual(others);
});

it('lets everything go on while nothing has failed, and nothing when something else has', () => {
  expect(after()).toHaveLength(steps.length);
  expect(after(step('bundle-programs', 'cp-0'))).toEqual([]);
  expect(after(step('worker-join', 'worker-0'), step('nodes-ready', 'operator'))).toEqual([]);
});

it('lets the other machines of a cluster in use be mended when one fails', () => {
  const others = [
    'bundle-programs worker-0',
    'bundle-programs worker-1',
    'worker-join worker-0',
    'worker-join worker-1',
  ];
  expect(goingOn(true, [step('bundle-programs', 'cp-0')])).toEqual([...others, 'nodes-ready operator']);
  expect(goingOn(true, [step('nodes-ready', 'operator')])).toEqual([]);
});
