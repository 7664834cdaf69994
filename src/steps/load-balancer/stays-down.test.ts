import { expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { leavingView } from '../../testing/views/leaving.ts';
import { done, worldWith } from '../../testing/world.ts';
import { mustStayDown } from './stays-down.ts';

/** Returns for how many seconds the step watches two machines. The first one stays silent. The second gives these answers in turn, and repeats the last one. */
async function looked(...answers: readonly string[]): Promise<number> {
  const clock = manualClock();
  const left = [...answers];
  const runAll = async () => [
    done('unreachable|No route to host\n'),
    done(`${left.length > 1 ? left.shift() : left[0]}\n`),
  ];
  const world = worldWith({ host: { runAll }, clock });
  const leaving = ['lb-8', 'lb-9'].map((name) => ({ name, role: 'load-balancer' as const }));
  await clock.drive(mustStayDown(world, leavingView({ leaving }), [hostId('lb-8'), hostId('lb-9')]));
  return clock.monotonicMs() / 1000;
}

it('looks for two minutes whether a machine comes back', async () => {
  expect(await looked('timed-out')).toBe(120);
  await expect(looked('timed-out', 'timed-out', 'refused')).rejects.toMatchObject({
    code: 'leave.not-dead',
    details: { host: 'lb-9' },
  });
});
