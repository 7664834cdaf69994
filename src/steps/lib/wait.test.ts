import { expect, it } from 'vitest';
import { KeelsonError } from '../../model/errors.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { waitUntil } from './wait.ts';

it('tells what was missing when the first signal ends the wait', async () => {
  const clock = manualClock('2026-11-21T10:15:00.000Z');
  const cancel = new AbortController();
  const world = { clock, signal: new AbortController().signal, idle: cancel.signal, note: () => undefined };
  const waiting = waitUntil(
    world,
    { withinMs: 600_000, everyMs: 1000, mayStop: true },
    async () => '2 pods still run',
  ).catch((error: unknown) => error);
  await clock.advance(5000);
  cancel.abort(new KeelsonError('timeout', 'too late'));
  expect(await waiting).toMatchObject({
    code: 'interrupted',
    message: 'interrupted while waiting: 2 pods still run',
    // By this the engine knows that nothing is half done.
    cause: cancel.signal.reason,
  });
});

it.each([
  ['a limit of its own', { withinMs: 60_000 }, 240_000],
  ['a duration of cluster.yaml', { within: '1m' }, 60_000],
])('waits for slow machines with %s', async (_name, limit, waitedMs) => {
  const clock = manualClock();
  const { signal } = new AbortController();
  const world = { clock, signal, idle: signal, note: () => undefined, patience: 4 };
  const began = clock.monotonicMs();
  const waiting = waitUntil(world, { ...limit, everyMs: 1000, mayStop: true }, async () => 'not yet');
  const ended = waiting.then(() => clock.monotonicMs() - began);
  await clock.advance(600_000);
  expect(await ended).toBe(waitedMs);
});
