import { describe, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { apply as applyTo } from '../../../src/operations/apply.ts';
import { checkCluster } from '../../../src/operations/check.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { sparingWorkers } from '../../../src/operations/run/sparing-workers.ts';
import { stepsNeeding } from '../../../src/operations/safeguards.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { KUBELET_CONFIG } from '../../../src/testing/sim/kubelet.ts';
import { control, unitOf } from '../../../src/testing/sim/systemd.ts';
import { installPackage } from '../../../src/testing/sim/write-handlers.ts';
import {
  applyWith,
  at,
  FROM,
  HOURS,
  holding,
  isBound,
  machineOf,
  nodesAt,
  TO,
  withWorkerBehind,
} from '../busy/behind.ts';
import { deploy, lonePod } from '../busy/workloads.ts';
import { age, endedCertificates } from '../sim/ageing.ts';
import { describeApplied, reported } from '../sim/apply.ts';
import { applyOnce } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { cordoned, named, reboot } from '../sim/reboot.ts';
import { backUp, backups, restore } from '../sim/restore.ts';
import { rotate } from '../sim/rotation.ts';
import { settingsNotApplied } from '../sim/settings.ts';
import { targetIn } from '../sim/target.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, subjectOf } from '../sim/world.ts';

const never = new AbortController().signal;

describe('while a worker is behind', () => {
  it.each(['bundle', 'packages'] as const)('other changes leave its software from %s alone', async (source) => {
    const [old, next] = source === 'bundle' ? [{ containerd: 'v1.7.28' }, {}] : [{ source }, { source }];
    const sim = await withWorkerBehind('stacked-1+2', next, old);
    const worker = machineOf(sim, 'worker-0');
    const state = () => ({
      programs: ['kubelet', 'kubeadm', 'containerd'].map((name) => worker.program(name)?.version),
      started: ['kubelet', 'containerd'].map((name) => unitOf(worker, `${name}.service`).startedAt),
      files: [KUBELET_CONFIG, paths.containerdConfig].map((path) => worker.files.get(path)?.content),
    });
    const before = state();
    const to = at(TO, 'stacked-1+3', { ...next, changed: ['a field of the kubelet'] });
    expect(await applyWith(sim, to, { intent: holding('worker-0') })).toBe('done');
    expect([state(), nodesAt(sim, TO)]).toEqual([before, ['cp-0', 'worker-1', 'worker-2']]);
    expect(await applyWith(sim, to, { intent: holding('worker-0') })).toBe('nothing-to-do');
    expect(await applyOnce(sim, to)).toBe('done');
    expect([...sim.check(), ...otherVersions(sim), ...settingsNotApplied(sim)]).toEqual([]);
  });

  it('its stopped kubelet starts with the configuration that it has', async () => {
    const sim = await withWorkerBehind('stacked-1+1');
    const worker = machineOf(sim, 'worker-0');
    const before = worker.files.get(KUBELET_CONFIG)?.content;
    control(worker, 'stop', 'kubelet.service', 0);
    const to = at(TO, 'stacked-1+1', { changed: ['a field of the kubelet'] });
    expect(await applyWith(sim, to, { intent: holding('worker-0') })).toBe('done');
    expect([unitOf(worker, 'kubelet.service').state, worker.files.get(KUBELET_CONFIG)?.content]).toEqual([
      'active',
      before,
    ]);
  });

  it('a pod that forbids its drain delays no join, removal, change of permissions or other worker', async () => {
    const sim = await runningCluster(at(FROM, 'stacked-1+3', { changed: ['people and namespaces'] }), 1);
    const upgraded = at(TO, 'stacked-1+3', { changed: ['people and namespaces'] });
    expect(await applyWith(sim, upgraded, { intent: holding('worker-0', 'worker-1') })).toBe('done');
    await deploy(sim, lonePod('job', 'worker-0', 'Never'));
    expect(isBound(sim, 'oncall')).toBe(true);
    const to = at(TO, 'stacked-1+4-worker-2', { changed: ['fewer people and namespaces'] });
    expect(await applyOnce(sim, to)).toMatch(/^drain\.alone: .* worker-0: /);
    expect([nodesAt(sim, FROM), nodesAt(sim, TO)]).toEqual([['worker-0'], ['cp-0', 'worker-1', 'worker-3']]);
    expect([isBound(sim, 'oncall'), cordoned(sim), sim.check()]).toEqual([false, [], []]);
    expect(await applyOnce(sim, to)).toMatch(/^drain\.alone: /);
    expect(await applyWith(sim, to, { intent: holding('worker-0') })).toBe('nothing-to-do');
  });

  it('expired certificates are renewed, and then the worker is upgraded', async () => {
    const sim = await withWorkerBehind('stacked-1+1');
    await age(sim, 366);
    expect(await applyOnce(sim, at(TO, 'stacked-1+1'))).toBe('done');
    expect([...endedCertificates(sim), ...otherVersions(sim), ...sim.check()]).toEqual([]);
  });

  it('keys are rotated and the worker reboots, without its upgrade', async () => {
    const to = at(TO, 'stacked-1+2');
    const sim = await withWorkerBehind('stacked-1+2');
    expect(describeApplied(await rotate(sim, to, { keys: ['kubernetes-ca'] }))).toBe('done');
    expect(describeApplied(await reboot(sim, to, named('worker-0')))).toBe('done');
    expect([nodesAt(sim, FROM), sim.check()]).toEqual([['worker-0'], []]);
    expect([await applyOnce(sim, to), otherVersions(sim)]).toEqual(['done', []]);
  });

  it('the apply that follows a restore does not upgrade it', async () => {
    const to = at(TO, 'stacked-3+1');
    const sim = await withWorkerBehind('stacked-3+1');
    await using own = await backups();
    const file = await backUp(sim, to, own);
    // A restore stops all members on purpose, so their quorum is not watched meanwhile.
    sim.ending = true;
    expect(describeApplied(await restore(sim, sim.process(), to, file, own))).toBe('done');
    sim.ending = false;
    const process = sim.process();
    const rest = () => applyTo(sparingWorkers(targetIn(process, subjectOf(to))), { confirm: async () => true });
    expect(describeApplied(await sim.clock.drive(reported(process, rest), HOURS))).toBe('done');
    const kubelet = machineOf(sim, 'worker-0').program('kubelet')?.version;
    expect([nodesAt(sim, FROM), kubelet, sim.etcd.serving().length]).toEqual([['worker-0'], FROM, 3]);
    expect([await applyOnce(sim, to), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  });

  it('status names it, and reports other differences as drift', async () => {
    const sim = await withWorkerBehind('stacked-1+1');
    const to = at(TO, 'stacked-1+1', { changed: ['an argument of the scheduler'] });
    const { healthy, findings } = await sim.clock.drive(
      readStatus({ subject: subjectOf(to), ports: sim.process().ports }, never),
    );
    const hostsWith = (wanted: string) =>
      findings.filter(({ code }) => code === wanted).flatMap(({ host }) => host ?? []);
    expect([healthy, hostsWith('status.drift')]).toEqual([true, ['cp-0']]);
    expect(findings.map(({ message }) => message)).toContain(
      `worker-0 still runs Kubernetes ${FROM}; cluster.yaml names ${TO}`,
    );
  });

  it('the plan names it, makes no backup, and the preflight checks accept its programs', async () => {
    const to = at(TO, 'stacked-1+2', { source: 'packages' });
    const sim = await withWorkerBehind('stacked-1+2', { source: 'packages' });
    const { ports } = sim.process();
    const held = await sim.clock.drive(makePlan(subjectOf(to), ports, holding('worker-0'), never));
    expect(held.result).toMatchObject({
      plan: { steps: [] },
      warnings: [{ code: 'status.behind', message: expect.stringMatching(/^worker-0 stays behind/) }],
    });
    const { result, view } = await sim.clock.drive(makePlan(subjectOf(to), ports, { kind: 'apply' }, never));
    expect(stepsNeeding('backup', { result, view })).toEqual([]);
    const { findings } = await sim.clock.drive(checkCluster(subjectOf(to), ports, never, { quick: true }));
    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  });

  it('a preinstalled kubelet that it lacks delays no other change', async () => {
    const shape = (version: string): Shape => at(version, 'stacked-1+1', { source: 'preinstalled' });
    const sim = await runningCluster(shape(FROM), 1);
    const install = (program: string, on: string) => installPackage(machineOf(sim, on), program, TO.slice(1), 0);
    for (const on of ['cp-0', 'worker-0']) install('kubeadm', on);
    install('kubelet', 'cp-0');
    const to: Shape = { ...shape(TO), changed: ['an argument of the scheduler', 'what nodes are given'] };
    expect(await applyOnce(sim, to)).toBe(
      'upgrade.programs-awaited: the kubelet v1.36.3 must be installed next on worker-0',
    );
    expect(settingsNotApplied(sim)).toEqual([]);
    install('kubelet', 'worker-0');
    expect([await applyOnce(sim, to), otherVersions(sim), sim.check()]).toEqual(['done', [], []]);
  });
});
