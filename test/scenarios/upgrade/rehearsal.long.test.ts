import { expect, it } from 'vitest';
import { remediesOf, run } from '../../../src/model/advice.ts';
import type { KeelsonError } from '../../../src/model/errors.ts';
import { type ApplyRequest, apply } from '../../../src/operations/apply.ts';
import type { OperationDeps } from '../../../src/operations/deps.ts';
import type { DrillReport } from '../../../src/operations/drill/report.ts';
import { prepare } from '../../../src/operations/prepare.ts';
import type { RunReport } from '../../../src/operations/reports/run-report.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { deploy, replicaSet } from '../busy/workloads.ts';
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

const old = { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.4' };
const next = subjectOf({ ...old, version: 'v1.36.3' });

/** Runs `keelson prepare`, whose rehearsal has this result, or cannot take place. */
async function prepared(sim: SimCluster, passed?: boolean): Promise<void> {
  const unread = passed ? [] : [{ resource: 'secrets', cause: 'other', why: 'they cannot be decoded' } as const];
  const drill: DrillReport = {
    cluster: 'lab',
    at: sim.clock.now().toISOString(),
    backup: { name: 'rehearsal.backup' },
    targets: [],
    objects: 1,
    counts: {},
    notTested: [],
    seconds: { fetch: 1, restore: 1, read: 1, total: 3 },
    passed: passed === true,
    unread,
  };
  const deps = { rehearse: async () => ({ version: 'v1.36.3', ...(passed !== undefined && { drill }) }) };
  sim.reconfigure(next.config, next.software);
  const process = sim.process();
  await sim.clock.drive(
    prepare(targetIn(process, next, deps), { confirm: async () => true }).finally(process.exit),
    3_600_000,
  );
}

/** Returns the outcome of an upgrade with `--yes`, or the code and the moves of its refusal. */
function upgraded(sim: SimCluster, request: Partial<ApplyRequest> = {}) {
  sim.reconfigure(next.config, next.software);
  const process = sim.process();
  const ended = apply(targetIn(process, next), { confirm: async () => true, ...request }).then(
    (report) => report?.outcome ?? 'declined',
    ({ code, advice }: KeelsonError) => [code, ...remediesOf(advice).flatMap(({ moves }) => moves)],
  );
  return sim.clock.drive(ended.finally(process.exit), 3_600_000);
}

it('apply refuses an upgrade whose rehearsal has failed, until one passes', async () => {
  const sim = await runningCluster(old, 1);
  const refused = ['upgrade.rehearsal-failed', run('apply', '--yes', '--ignore-rehearsal', 'v1.36.3')];
  await prepared(sim, false);
  expect(await upgraded(sim)).toEqual(refused);
  await prepared(sim);
  expect(await upgraded(sim)).toEqual(refused);
  await prepared(sim, true);
  expect(await upgraded(sim)).toBe('done');
});

it('an upgrade needs the name of each risk: a failed rehearsal, and the drain of the only worker', async () => {
  const sim = await runningCluster(old, 1);
  await deploy(sim, replicaSet('web', 2));
  await prepared(sim, false);
  const ignoreRehearsal = 'v1.36.3';
  expect(await upgraded(sim, { ignoreRehearsal })).toEqual([
    'drain.no-node',
    run('apply', '--yes', '--ignore-rehearsal', 'v1.36.3', '--allow-downtime', 'worker-0'),
  ]);
  expect(await upgraded(sim, { ignoreRehearsal, allowDowntime: ['worker-0'] })).toBe('done');
  expect(await upgraded(sim)).toBe('nothing-to-do');
});
