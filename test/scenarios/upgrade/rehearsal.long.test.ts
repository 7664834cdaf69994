import { expect, it } from 'vitest';
import type { OperationDeps } from '../../../src/operations/deps.ts';
import { prepare } from '../../../src/operations/prepare.ts';
import type { RunReport } from '../../../src/operations/reports/run-report.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { runningCluster } from '../sim/founded.ts';
import { targetIn } from '../sim/target.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// Simulated machines run no containers, so these tests see only when `prepare` rehearses, and which version. test/journeys/upgrade.e2e.test.ts has a real rehearsal.

const rehearse: OperationDeps['rehearse'] = async (_context, _view, version) => ({ version });

/** Returns the version that the JSON document of `keelson prepare` names as rehearsed. */
async function rehearsed(sim: SimCluster, shape: Shape, skipRehearsal = false): Promise<string | undefined> {
  const subject = subjectOf(shape);
  sim.reconfigure(subject.config, subject.software);
  const process = sim.process();
  const documents: RunReport[] = [];
  const request = {
    confirm: async () => true,
    skipRehearsal,
    reportsLast: true,
    report: async (one: RunReport) => void documents.push(one),
  };
  await sim.clock.drive(prepare(targetIn(process, subject, { rehearse }), request).finally(process.exit), 3_600_000);
  expect(documents).toHaveLength(1);
  return documents[0]?.rehearsal?.version;
}

it.each([
  ['stacked-1+1', 'bundle', 'v1.35.4', 'v1.36.3'],
  ['external-3+1+1', 'packages', 'v1.35.4', 'v1.36.3'],
  ['stacked-1+1', 'bundle', 'v1.34.2', 'v1.35.4'],
] as const)('prepare on %s with %s at %s rehearses %s, also when it is repeated', async (text, source, from, first) => {
  const shape = { ...shapeOf(text, source), version: from };
  const next = { ...shape, version: 'v1.36.3', through: first === 'v1.36.3' ? [] : [first] };
  const sim = await runningCluster(shape, 1);
  expect(await rehearsed(sim, shape)).toBeUndefined();
  expect(await rehearsed(sim, next)).toBe(first);
  expect(await rehearsed(sim, next)).toBe(first);
  expect(await rehearsed(sim, next, true)).toBeUndefined();
});
