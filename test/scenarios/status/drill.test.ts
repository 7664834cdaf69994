import { expect, it } from 'vitest';
import { readProduction } from '../../../src/operations/status/production.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { DrillRecord } from '../../../src/ports/drill.ts';
import { runningCluster } from '../sim/founded.ts';
import { asked } from '../sim/having.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const DAY_MS = 86_400_000;

it('status warns of a failed drill until one passes, and production wants a recent one', async () => {
  const [sim, subject] = [await runningCluster(shape, 1), subjectOf(shape)];
  const drilled = (daysAgo: number, more: Partial<DrillRecord> = {}) => {
    const at = new Date(sim.clock.now().getTime() - daysAgo * DAY_MS).toISOString();
    const record = { at, backup: 'lab.backup', seconds: 11.2, objects: 340, notTested: 2, ...more };
    return asked(sim, subject, ({ ports }) => ports.vault.recordDrill(record));
  };
  const tried = async () =>
    (await asked(sim, subject, readProduction)).demands.find(({ id }) => id === 'control-plane.restore-tried');
  const warnings = async () =>
    (await asked(sim, subject, readStatus)).findings.filter(({ code }) => code === 'backup.drill-failed');

  expect(await tried()).toMatchObject({ is: 'missing', next: 'keelson backup drill FILE' });
  expect(await warnings()).toEqual([]);

  await drilled(200, { failure: 'secrets shop/db: no known key decrypts it' });
  expect(await warnings()).toMatchObject([{ severity: 'warning', message: expect.stringContaining('shop/db') }]);
  expect(await tried()).toMatchObject({ is: 'missing', found: expect.stringContaining('shop/db') });

  await drilled(100);
  expect(await warnings()).toEqual([]);
  expect(await tried()).toMatchObject({ is: 'missing', found: 'the last drill was 100 days ago' });

  await drilled(1);
  expect(await tried()).toMatchObject({ is: 'met', found: expect.stringMatching(/340 objects in 12 s; .* 2 parts/) });
});
