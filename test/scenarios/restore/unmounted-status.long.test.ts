import { expect, it } from 'vitest';
import { readStatus } from '../../../src/operations/status/status.ts';
import { runningCluster } from '../sim/founded.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

it('status does not say that the data of an unmounted disk is gone', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  for (const host of sim.etcd.serving()) sim.unmount(host);
  await sim.clock.advance(60_000);
  const [{ ports }, { signal }] = [sim.process(), new AbortController()];
  const report = JSON.stringify(await sim.clock.drive(readStatus({ subject: subjectOf(shape), ports }, signal)));
  expect(report).toContain('the disk for /var/lib/etcd is not mounted');
  expect(report).not.toContain('data is gone');
});
