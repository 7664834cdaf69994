import { expect, it } from 'vitest';
import { advise, bringBack, ifLost, insteadOfAgain, remediesOf, removeHost, run, runAgain } from './advice.ts';
import { KeelsonError } from './errors.ts';
import { finding } from './finding.ts';
import { hostId } from './ids.ts';

const host = hostId('cp-1');
const advice = advise`${bringBack(host)}, and ${runAgain}. ${ifLost(host)}, ${removeHost(host, 'it')}, and ${run('apply')}.`;

it('draws the text from the moves, and begins a remedy at each condition', () => {
  expect(advice.action).toBe(
    'Bring cp-1 back, and run the same command again. If cp-1 is permanently lost, remove it from cluster.yaml, and run keelson apply.',
  );
  expect(remediesOf(advice)).toEqual([
    { moves: [bringBack(host), runAgain] },
    { if: ifLost(host), moves: [removeHost(host, 'it'), run('apply')] },
  ]);
});

it('stays with a finding and an error, but not in their JSON', () => {
  const found = finding('host.unreachable', 'error', 'it is down', { host, ...advice });
  const error = new KeelsonError('host.unreachable', 'it is down', advice);
  expect([remediesOf(found), remediesOf(error.advice)]).toEqual([remediesOf(advice), remediesOf(advice)]);
  expect(JSON.stringify([found, error])).not.toContain('moves');
});

it('has no remedy that the user is not told', () => {
  expect(remediesOf({ ...advice, action: 'Bring cp-1 back, and run the same command again.' })).toHaveLength(1);
  expect(remediesOf({ ...advice, action: 'Wait.' })).toEqual([]);
});

it('names another command in the place of a repetition', () => {
  const other = insteadOfAgain(advise`${runAgain}.`, run('apply'));
  expect([other.action, remediesOf(other)]).toEqual(['Run keelson apply.', [{ moves: [run('apply')] }]]);
});
