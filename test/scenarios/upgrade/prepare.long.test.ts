import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { asKeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { PlanReport } from '../../../src/operations/reports/plan-report.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { applyOnce } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applyFile, type ClusterFile, clusterFile, planFile } from '../sim/tuned.ts';
import { otherVersions } from '../sim/versions.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const FROM = 'v1.35.4';
const TO = 'v1.36.3';
/** The size of a simulated machine's disk. */
const DISK_BYTES = 102.4e9;

/** Runs `keelson prepare`. Returns its end, the plan that it has shown, and the machines that its error names. */
async function prepare(sim: SimCluster, shape: Shape) {
  const { config, software } = subjectOf(shape);
  sim.reconfigure(config, software);
  let shown: PlanReport | undefined;
  const request = {
    plan: (report: PlanReport) => {
      shown = report;
    },
  };
  const end = await sim.clock.drive(apply(sim.process(), shape, { intent: { kind: 'prepare' }, request }), 3_600_000);
  const error = end.is === 'failed' ? asKeelsonError(end.error).toJSON() : undefined;
  const named = error?.findings?.map(({ code, host }) => [code, host]);
  return { end: end.is === 'failed' ? describeApplied(end) : end.is, result: shown?.result, named };
}

/** Returns the start of each service, and the manifests of all static pods. */
const running = (sim: SimCluster) =>
  [...sim.machines.values()].map((machine) => ({
    units: [...machine.units].map(([name, { state, startedAt }]) => [name, state, startedAt]),
    manifests: [...machine.files].filter(([path]) => path.includes('/manifests/')).map(([, { content }]) => content),
  }));

it.each([
  ['stacked-3+2', 'bundle', FROM, []],
  ['stacked-1+1', 'packages', FROM, []],
  ['external-3+1+1', 'bundle', FROM, []],
  ['stacked-1+1', 'bundle', 'v1.34.2', [FROM]],
] as const)(
  'prepare on %s with %s at %s restarts nothing, and leaves no image to apply',
  async (text, source, from, through) => {
    const shape = shapeOf(text, source);
    const next = { ...shape, version: TO, through };
    const sim = await runningCluster({ ...shape, version: from }, 1);
    const before = running(sim);
    const { end, result } = await prepare(sim, next);
    expect([end, running(sim)]).toEqual(['done', before]);
    expect(new Set(result?.ok ? result.plan.steps.map(({ risk }) => risk) : [])).toEqual(new Set(['safe']));
    expect((await prepare(sim, next)).end).toBe('nothing-to-do');

    const { lines } = await planFile(sim, { shape: next, subject: subjectOf(next) });
    expect(lines.filter((line) => line.startsWith('import '))).toEqual([]);
    // Packages are downloaded again.
    expect(lines.some((line) => line.startsWith('place kubeadm'))).toBe(source === 'packages');
    expect(lines).toContain('test the current settings with the new kubelet');
    expect([await applyOnce(sim, next), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  },
);

it('a prepared upgrade has not begun: a control plane that breaks afterwards still stops it', async () => {
  const [old, next] = [clusterFile(FROM, { text: 'stacked-3+1' }), clusterFile(TO, { text: 'stacked-3+1' })];
  const sim = await runningCluster(old.shape, 1);
  expect((await prepare(sim, next.shape)).end).toBe('done');
  sim.machines.get(hostId('cp-1'))?.files.delete('/etc/kubernetes/manifests/kube-scheduler.yaml');
  await sim.clock.advance(120_000);
  expect(await applyFile(sim, next)).toContain('upgrade.unhealthy');
});

it('prepare goes on without a worker that is down, and names it', async () => {
  const [old, next] = [clusterFile(FROM, { text: 'stacked-1+2' }), clusterFile(TO, { text: 'stacked-1+2' })];
  const sim = await runningCluster(old.shape, 1);
  sim.powerOff(hostId('worker-1'));
  await sim.clock.advance(120_000);
  expect((await prepare(sim, next.shape)).end).toMatch(/host\.unreachable.*worker-1/);
  expect(sim.machines.get(hostId('worker-0'))?.files.has(paths.upgradePrepared)).toBe(true);
  const status = readStatus({ subject: next.subject, ports: sim.process().ports }, new AbortController().signal);
  const behind = (await sim.clock.drive(status)).findings.find(({ code }) => code === 'status.behind');
  expect(behind?.message).toContain(`names ${TO}, which is prepared on 2 of 3`);
});

it.each([
  [['worker-1'], 0],
  [['cp-0', 'worker-0'], 1e6],
])('prepare goes on without %j, whose disk has %d bytes free, and fails at its end', async (full, free) => {
  const [old, next] = [clusterFile(FROM, { text: 'stacked-1+2' }), clusterFile(TO, { text: 'stacked-1+2' })];
  const sim = await runningCluster(old.shape, 1);
  const setFree = (freeBytes: number) => {
    for (const host of full) Object.assign(sim.machines.get(hostId(host)) ?? {}, { freeBytes });
  };
  const unprepared = () =>
    [...sim.machines].filter(([, { files }]) => !files.has(paths.upgradePrepared)).map(([id]) => id);
  setFree(free);
  const { end, result, named } = await prepare(sim, next.shape);
  expect(end).toMatch(/check\.disk-space.*keelson prepare skips .* are needed/);
  expect(named).toEqual(full.map((host) => ['check.disk-space', host]));
  expect(result?.warnings.filter(({ message }) => message.includes('skips')).map(({ host }) => host)).toEqual(full);
  expect(unprepared()).toEqual(full);
  expect((await prepare(sim, next.shape)).end).toContain('check.disk-space');
  setFree(DISK_BYTES / 2);
  expect([(await prepare(sim, next.shape)).end, unprepared()]).toEqual(['done', []]);
  expect([await applyFile(sim, next), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
});

it('prepare names both a worker whose disk is full and one that is down', async () => {
  const [old, next] = [clusterFile(FROM, { text: 'stacked-1+2' }), clusterFile(TO, { text: 'stacked-1+2' })];
  const sim = await runningCluster(old.shape, 1);
  Object.assign(sim.machines.get(hostId('worker-1')) ?? {}, { freeBytes: 1e6 });
  sim.powerOff(hostId('worker-0'));
  await sim.clock.advance(120_000);
  expect((await prepare(sim, next.shape)).named).toEqual([
    ['check.disk-space', 'worker-1'],
    ['host.unreachable', 'worker-0'],
  ]);
});

it('apply removes the prepared binaries when cluster.yaml has the old version again', async () => {
  const [old, next] = [clusterFile(FROM), clusterFile(TO)];
  const sim = await runningCluster(old.shape, 1);
  expect((await prepare(sim, next.shape)).end).toBe('done');
  expect([await applyFile(sim, old), await applyFile(sim, old)]).toEqual(['done', 'nothing-to-do']);
  const left = [...sim.machines.values()].flatMap(({ files }) => [...files.keys()]);
  expect(left.filter((path) => path.startsWith(`${paths.upgradeFolder}/`))).toEqual([]);
});

it('a second prepare still warns about what would stop the upgrade', async () => {
  const [old, next] = [clusterFile(FROM, { text: 'stacked-3+1' }), clusterFile(TO, { text: 'stacked-3+1' })];
  const sim = await runningCluster(old.shape, 1);
  expect((await prepare(sim, next.shape)).end).toBe('done');
  sim.machines.get(hostId('cp-1'))?.files.delete('/etc/kubernetes/manifests/kube-scheduler.yaml');
  await sim.clock.advance(120_000);
  const { end, result } = await prepare(sim, next.shape);
  expect([end, result?.warnings.map(({ code }) => code)]).toEqual([
    'nothing-to-do',
    expect.arrayContaining(['upgrade.unhealthy']),
  ]);
});

it('a prepared worker that is not Ready does not count as half upgraded', async () => {
  const [first, old, next] = [clusterFile('v1.34.2'), clusterFile(FROM), clusterFile(TO)];
  const sim = await runningCluster(first.shape, 1);
  expect(await applyFile(sim, old)).toBe('done');
  expect((await prepare(sim, next.shape)).end).toBe('done');
  const worker = sim.machines.get(hostId('worker-0'));
  if (worker !== undefined) control(worker, 'stop', 'kubelet.service', sim.clock.wallMs());
  await sim.clock.advance(120_000);
  const { lines } = await planFile(sim, old);
  expect(lines).toContain('start kubelet.service');
  expect(lines.filter((line) => line.includes(`-> ${FROM}`))).toEqual([]);
});

it('prepare in the middle of an upgrade restarts nothing, and the upgrade then comes to its end', async () => {
  const [old, next] = [clusterFile(FROM, { text: 'stacked-3+2' }), clusterFile(TO, { text: 'stacked-3+2' })];
  const sim = await runningCluster(old.shape, 1);
  sim.reconfigure(next.subject.config, next.subject.software);
  const request = { except: ['worker-1'] };
  expect((await sim.clock.drive(apply(sim.process(), next.shape, { request }), 3_600_000)).is).toBe('done');
  const before = running(sim);
  const { end, result } = await prepare(sim, next.shape);
  expect([end, running(sim)]).toEqual(['done', before]);
  expect(new Set(result?.ok ? result.plan.steps.map(({ on }) => on) : [])).toEqual(new Set(['worker-1']));
  expect([await applyFile(sim, next), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
});

it('a new machine that fails the preflight checks does not stop prepare, which leaves it alone', async () => {
  const sim = await runningCluster(clusterFile(FROM, { text: 'stacked-1+1' }).shape, 1);
  const next = clusterFile(TO, { text: 'stacked-1+2' });
  sim.reconfigure(next.subject.config, next.subject.software);
  Object.assign(sim.machines.get(hostId('worker-1')) ?? {}, { clockSkewMs: 400_000 });
  expect((await prepare(sim, next.shape)).end).toBe('done');
  expect(await applyFile(sim, next)).toContain('check.clock');
});

it('prepare warns if cluster.yaml still has the old version', async () => {
  const { shape } = clusterFile(FROM);
  const { end, result } = await prepare(await runningCluster(shape, 1), shape);
  expect([end, result?.warnings.map(({ message }) => message)]).toEqual([
    'nothing-to-do',
    [`no upgrade is prepared: cluster.yaml names ${FROM}, which all reachable machines already run`],
  ]);
});

it('prepare refuses machines that are no cluster yet', async () => {
  const { shape } = clusterFile(FROM);
  expect((await prepare(newCluster(shape, 1), shape)).end).toMatch(/usage.*no apply has finished yet/);
});

/** Gives a machine this much free disk space, and returns what the plan says about it. */
async function aboutDisk(sim: SimCluster, file: ClusterFile, host: string, freeBytes: number): Promise<string> {
  Object.assign(sim.machines.get(hostId(host)) ?? {}, { freeBytes });
  const found = (await planFile(sim, file)).findings.filter(
    (one) => one.code === 'check.disk-space' && one.host === host,
  );
  return found.map(({ severity, message }) => `${severity}: ${message}`).join('\n');
}

it.each([
  [{}, 0.15 * DISK_BYTES],
  [{ evictionHard: { 'nodefs.available': '30%' } }, 0.3 * DISK_BYTES],
  [{ evictionHard: { 'imagefs.available': '20G' } }, 20e9],
  [{ evictionHard: { 'nodefs.available': '1G' }, mergeDefaultEvictionSettings: true }, 0.15 * DISK_BYTES],
])('the plan warns if the new files would make a kubelet with %j evict pods', async (kubelet, threshold) => {
  const sim = await runningCluster(clusterFile(FROM).shape, 1);
  const next = clusterFile(TO, { spec: { kubelet } });
  expect(await aboutDisk(sim, next, 'worker-0', threshold + 50e6)).toMatch(/^warning: .* evicts pods below/);
  expect(await aboutDisk(sim, next, 'worker-0', threshold + 2e9)).toBe('');
});

it.each([
  ['bundle', 'worker-0', 350e6],
  ['packages', 'cp-0', 1300e6],
] as const)('with %s, %s needs no space for what prepare has brought', async (source, host, free) => {
  const fileOf = (version: string) => clusterFile(version, shapeOf('stacked-1+1', source));
  const sim = await runningCluster(fileOf(FROM).shape, 1);
  expect(await aboutDisk(sim, fileOf(TO), host, free)).toContain('error');
  expect(await aboutDisk(sim, fileOf(TO), host, DISK_BYTES / 2)).toBe('');
  expect((await prepare(sim, fileOf(TO).shape)).end).toBe('done');
  expect(await aboutDisk(sim, fileOf(TO), host, free)).not.toContain('error');
});

it.each([
  ['cp-0', 2],
  ['worker-0', 1],
])('the disk of %s must hold the files of intermediate versions', async (host, copies) => {
  const sim = await runningCluster(clusterFile('v1.34.2').shape, 1);
  const one = await aboutDisk(sim, clusterFile(FROM), host, 1e6);
  const two = await aboutDisk(sim, clusterFile(TO, { through: [FROM] }), host, 1e6);
  const mib = (text: string, what: string) => Number(new RegExp(`([\\d.]+) MiB for ${what}`).exec(text)?.[1]);
  expect(mib(two, 'images')).toBeGreaterThan(mib(one, 'images'));
  expect(mib(two, 'binaries') / mib(one, 'binaries')).toBeCloseTo(copies, 1);
});
