import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { configOf, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

it('status advises apply for a worker that has missed the move to another network', async () => {
  const before = shapeOf('stacked-3+1@services', 'preinstalled');
  const shape: Shape = { ...before, changed: ['the network of all machines'] };
  const [sim, worker] = [await runningCluster(before, 1), hostId('worker-0')];
  for (const id of sim.machines.keys()) sim.powerOff(id, id === worker ? undefined : 5_000);
  sim.reconfigure(configOf(shape));
  await sim.clock.advance(30_000);
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toMatch(/^host\.unreachable/);
  sim.powerOn(worker);
  await sim.clock.advance(120_000);

  const [{ ports }, { signal }] = [sim.process(), new AbortController()];
  const { findings } = await sim.clock.drive(readStatus({ subject: subjectOf(shape), ports }, signal));
  expect(findings[0]).toMatchObject({ code: 'change.address', host: worker });
  expect(findings[0]?.action).toMatch(/^Run keelson apply/);
  expect(findings.filter(({ message }) => message.startsWith('apply would write to the vault'))).toEqual([]);
});
