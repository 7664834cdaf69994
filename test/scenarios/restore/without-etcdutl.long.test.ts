import { afterAll, beforeAll, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import type { Finding } from '../../../src/model/finding.ts';
import { checkCluster } from '../../../src/operations/check.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { inspectThrough } from '../../../src/operations/unmanaged/inspect.ts';
import { manifestImage } from '../../../src/render/manifest.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { adoptIn, applyIn, finishIn, newFile, subjectIn } from '../adoption/adopting.ts';
import { editKubelet, machineIn, reachOf } from '../adoption/by-hand.ts';
import { byHand, statusOf } from '../adoption/owner.ts';
import { age } from '../sim/ageing.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked } from '../sim/having.ts';
import { type Backups, backUp, backups, putBack, restore } from '../sim/restore.ts';
import { rotate } from '../sim/rotation.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// kubeadm 1.33.4 names etcd:3.5.21-0, and kubeadm 1.34.1 etcd:3.6.4-0. Neither image has etcdutl.

const FURTHER = 'registry.k8s.io/etcd:3.6.5-0';
const never = new AbortController().signal;

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

const shapeWith = (version: string, source: Shape['source']): Shape => ({ ...shapeOf('stacked-1+1', source), version });
const holders = (sim: SimCluster) =>
  [...sim.machines.values()].flatMap(({ id, images }) => (images.has(FURTHER) ? id : []));
const warnings = (all: readonly Finding[] = []) => all.filter(({ code }) => code === 'backup.restore-image');

/** A simulated kubelet does not store the images that it pulls. */
function loseRegistry(machine: SimMachine): void {
  for (const [path, { content = '' }] of machine.files)
    if (path.startsWith(`${paths.manifestDirectory}/`)) machine.images.add(manifestImage(content) ?? '');
  machine.registry = false;
}

it.each([
  ['v1.33.4', 'packages', []],
  ['v1.33.4', 'bundle', []],
  ['v1.34.1', 'packages', ['cp-0']],
] as const)('%s from %s is restored without a registry', async (version, source, withFurther) => {
  const shape = shapeWith(version, source);
  const sim = await runningCluster(shape, 1);
  expect(holders(sim)).toEqual(withFurther);
  const file = await backUp(sim, shape, own);
  for (const machine of sim.machines.values()) loseRegistry(machine);
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
});

it('an upgrade to 1.34.1 brings the further image', async () => {
  const [sim, to] = [await runningCluster(shapeWith('v1.33.4', 'packages'), 1), shapeWith('v1.34.1', 'packages')];
  expect(await applyOnce(sim, to)).toBe('done');
  expect(holders(sim)).toEqual(['cp-0']);
});

it('an older bundle without the further image refuses only the restore, before anything stops', async () => {
  const shape = shapeWith('v1.34.1', 'bundle');
  const sim = await runningCluster(shape, 1);
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
  const { findings } = await sim.clock.drive(checkCluster(subjectOf(shape), sim.process().ports, never));
  expect(warnings(findings)).toMatchObject([
    { severity: 'warning', action: expect.stringContaining(`--image ${FURTHER}`) },
  ]);

  const [file, members] = [await backUp(sim, shape, own), sim.etcd.serving()];
  expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('backup.restore-image');
  expect(sim.etcd.serving()).toEqual(members);
  for (const machine of sim.machines.values()) machine.registry = true;
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
});

it('inspect, adopt, check and status name the missing image, until apply has pulled it', async () => {
  const [sim, file] = [await byHand('stacked-1+1', 'v1.34.1'), newFile()];
  for (const machine of sim.machines.values()) machine.images.delete(FURTHER);
  const named = [{ message: expect.stringContaining(`${FURTHER} on cp-0`) }];
  const inspected = async () => {
    const { topics } = await sim.clock.drive(inspectThrough(reachOf(sim), { hosts: [] }, never));
    return warnings(topics.flatMap(({ findings }) => findings));
  };
  const checked = async () =>
    warnings((await sim.clock.drive(checkCluster(await subjectIn(sim, file), sim.process().ports, never))).findings);
  expect(await inspected()).toMatchObject(named);
  expect(warnings((await adoptIn(sim, file))?.warnings)).toMatchObject(named);
  expect(await finishIn(sim, file)).toEqual({ is: 'done' });
  expect([await checked(), warnings((await statusOf(sim, file)).findings)]).toMatchObject([named, named]);

  expect(await applyIn(sim, file)).toBe('done');
  expect([await inspected(), await checked(), warnings((await statusOf(sim, file)).findings)]).toEqual([[], [], []]);
});

it('a renewal and a rotation finish on machines that cannot get the further image', async () => {
  const shape: Shape = { ...shapeWith('v1.34.1', 'packages'), changed: ['backups to a file server'] };
  const sim = await runningCluster(shape, 1);
  await age(sim, 30);
  machineIn(sim, 'cp-0').images.delete(FURTHER);
  loseRegistry(machineIn(sim, 'cp-0'));
  const renewal = { issuedBefore: '2026-01-15T00:00:00.000Z', hosts: [] };
  expect(await applied(sim, shape, { ...subjectOf(shape), renewal })).toBe('done');
  expect(describeApplied(await rotate(sim, shape, { stolen: true }))).toBe('done');
  expect(await applyOnce(sim, shape)).toMatch(/^backup.restore-image/);
});

it('a cluster with CRI-O, which keelson cannot restore, needs no further image', async () => {
  const [sim, file] = [await byHand('stacked-1+1', 'v1.34.1'), newFile()];
  for (const machine of sim.machines.values()) {
    await editKubelet(sim, machine.id, { containerRuntimeEndpoint: 'unix:///run/crio/crio.sock' });
    machine.images.delete(FURTHER);
    machine.fail('pull-images', 'no-fork');
  }
  const { topics } = await sim.clock.drive(inspectThrough(reachOf(sim), { hosts: [] }, never));
  const adoption = await adoptIn(sim, file);
  expect(await finishIn(sim, file)).toEqual({ is: 'done' });
  expect(await applyIn(sim, file)).toBe('done');
  const found = [topics.flatMap(({ findings }) => findings), adoption?.warnings, (await statusOf(sim, file)).findings];
  expect(found.flatMap(warnings)).toEqual([]);
});

it('status does not take the further image for missing while containerd is down', async () => {
  const shape = shapeWith('v1.34.1', 'packages');
  const sim = await runningCluster(shape, 1);
  control(machineIn(sim, 'cp-0'), 'stop', 'containerd.service', sim.clock.wallMs());
  expect(warnings((await asked(sim, subjectOf(shape), readStatus)).findings)).toEqual([]);
});

it('a restore without a registry begins on a machine that has the further image', async () => {
  const shape: Shape = { ...shapeOf('stacked-3+0', 'packages'), version: 'v1.34.1' };
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  machineIn(sim, 'cp-0').images.delete(FURTHER);
  for (const machine of sim.machines.values()) loseRegistry(machine);
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  // The other members join before the pull fails.
  expect(await putBack(sim, shape)).toMatch(/^backup.restore-image/);
  expect(sim.etcd.serving()).toHaveLength(3);
});

it('an upgrade to 1.34.1 fetches the further image before anything stops', async () => {
  const [sim, to] = [await runningCluster(shapeWith('v1.33.4', 'packages'), 1), shapeWith('v1.34.1', 'packages')];
  become(sim, to);
  const prepared = await sim.clock.drive(apply(sim.process(), to, { intent: { kind: 'prepare' } }));
  expect([prepared.is, holders(sim)]).toEqual(['done', ['cp-0']]);
});

it('check warns before an upgrade with an older bundle that lacks the further image', async () => {
  const [sim, to] = [await runningCluster(shapeWith('v1.33.4', 'bundle'), 1), shapeWith('v1.34.1', 'bundle')];
  become(sim, to);
  const { findings } = await sim.clock.drive(checkCluster(subjectOf(to), sim.process().ports, never));
  expect(warnings(findings)).toMatchObject([{ action: expect.stringContaining(`--image ${FURTHER}`) }]);
});

it('check only warns if a replacement cannot pull the further image', async () => {
  const shape: Shape = { ...shapeOf('stacked-3+0', 'preinstalled'), version: 'v1.34.1' };
  const sim = await runningCluster(shape, 1);
  const { id } = machineIn(sim, 'cp-2');
  sim.replace(id);
  sim.powerOn(id);
  const loaded = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map((name) => `${name}:v1.34.1`);
  machineIn(sim, id).images = new Set([...loaded, 'etcd:3.6.4-0'].map((name) => `registry.k8s.io/${name}`));
  machineIn(sim, id).registry = false;
  const { findings } = await sim.clock.drive(checkCluster(subjectOf(shape), sim.process().ports, never));
  const pulls = findings.filter(({ code, severity }) => code === 'check.images' && severity === 'error');
  expect(pulls[0]?.message).toContain('kube-proxy:v1.34.1');
  expect(pulls[0]?.message).not.toContain(FURTHER);
  expect(warnings(findings)).toMatchObject([{ severity: 'warning' }]);
});
