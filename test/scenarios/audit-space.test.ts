import { expect, it } from 'vitest';
import { preview } from '../../src/operations/apply.ts';
import type { Subject } from '../../src/operations/run/run.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { runningCluster } from './sim/founded.ts';
import { applied, having } from './sim/having.ts';
import { targetIn } from './sim/target.ts';
import { shapeOf } from './sim/world.ts';

// The simulated disks have 95 GiB.

const shape = shapeOf('stacked-1+1', 'preinstalled');
const audited = (space: string): Subject => having(shape, { audit: { space } });

async function planned(sim: SimCluster, subject: Subject) {
  sim.reconfigure(subject.config, subject.software);
  const process = sim.process();
  const { result, unfit } = await sim.clock.drive(preview(targetIn(process, subject)).finally(process.exit));
  return { unfit, warnings: result.warnings };
}

it('an audit log that its disk cannot hold is neither switched on nor enlarged, until its space is lowered', async () => {
  const sim = await runningCluster(shape, 1);
  const message = expect.stringMatching(/^the audit log may grow to 200 GiB, but \/ on cp-0 has .* of 95.* GiB free$/);
  expect((await planned(sim, audited('200Gi'))).unfit).toMatchObject([
    { code: 'check.disk-space', message, action: expect.stringContaining('Lower spec.audit.space') },
  ]);
  expect(await applied(sim, shape, audited('200Gi'))).toMatch(/^check\.disk-space/);
  expect(await applied(sim, shape, audited('5Gi'))).toBe('done');
  expect(await applied(sim, shape, audited('200Gi'))).toMatch(/^check\.disk-space/);
  expect(await applied(sim, shape, audited('5Gi'))).toBe('nothing-to-do');
});

it('a renewal gets only a warning, and a log that is too large already blocks no repair', async () => {
  const sim = await runningCluster(shape, 1);
  const renewing = { ...audited('200Gi'), renewal: { issuedBefore: '2020-01-01T00:00:00.000Z', hosts: [] } };
  const warnings = [{ code: 'pki.just-issued' }, { code: 'check.disk-space' }];
  expect(await planned(sim, renewing)).toMatchObject({ unfit: [], warnings });
  expect(await applied(sim, shape, renewing)).toBe('done');

  for (const machine of sim.machines.values()) machine.alter('/etc/sysctl.d/99-keelson.conf', { content: '' });
  expect(await applied(sim, shape, audited('200Gi'))).toBe('done');
  expect(await applied(sim, shape, audited('150Gi'))).toBe('done');
});
