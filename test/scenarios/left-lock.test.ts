import { expect, it } from 'vitest';
import { readStatus } from '../../src/operations/status/status.ts';
import { apply, describeApplied } from './sim/apply.ts';
import { runningCluster } from './sim/founded.ts';
import { shapeOf, subjectOf } from './sim/world.ts';

const DAY_MS = 86_400_000;
const { signal } = new AbortController();

it('status names the lock that a killed apply has left, its age, and the command that releases it', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  sim.wipe('etcd-2' as never, '/etc/kubernetes/pki/etcd/healthcheck-client.crt');
  const machines = [...sim.machines.values()];
  const onCall = (): void => {
    if (machines.every(({ holder }) => holder !== null)) sim.killOperators();
  };
  expect(describeApplied(await sim.clock.drive(apply(sim.process({ onCall }), shape)))).not.toBe('done');
  sim.stopClients();
  const run = machines[0]?.holder?.run;
  expect(run).toMatch(/^\d{8}t/);

  const status = async (isDead: boolean) => {
    const { ports } = sim.process({ desk: 'another' });
    const operator = async () => ({ isDead: () => isDead }) as never;
    const { findings } = await sim.clock.drive(readStatus({ subject: subjectOf(shape), ports, operator }, signal));
    return findings.filter(({ code }) => code === 'status.lock-left');
  };
  // It may be at work on another computer.
  expect(await status(false)).toEqual([]);
  expect(await status(true)).toMatchObject([
    {
      message: expect.stringMatching(
        /^etcd-0, etcd-1 and etcd-2 have been locked for [\d.]+ (?:s|min) by run .* has ended$/,
      ),
      action: `If that run has died, run keelson unlock ${run}`,
    },
  ]);
  await sim.clock.advance(3 * DAY_MS);
  expect(await status(false)).toMatchObject([{ message: expect.stringContaining(' locked for 3 days by run ') }]);
});
