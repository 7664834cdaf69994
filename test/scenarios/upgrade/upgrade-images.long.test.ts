import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { checkUpgrade } from '../../../src/operations/findings/upgrade-findings.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { installPackage } from '../../../src/testing/sim/write-handlers.ts';
import { machineOf } from '../busy/behind.ts';
import { clusterBundle } from '../sim/bundle.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// kubeadm 1.33.4 installs etcd 3.5.21, but kubeadm 1.34.3 names etcd 3.5.24 for Kubernetes 1.33.
const [FROM, TO] = ['v1.33.4', 'v1.34.3'];
const DNS = 'registry.k8s.io/coredns/coredns:v1.14.2';
const ETCD = 'registry.k8s.io/etcd:3.6.5-0';
const imagesOf = (version: string) => clusterBundle(version).images.map(({ name }) => name);

/** Returns a cluster before its upgrade. With preinstalled software, the user has brought the binaries and all images except `lacking`. */
async function airGapped(source: Shape['source'], lacking: readonly string[] = [], version = TO) {
  const shape = shapeOf('stacked-1+1', source);
  const sim = await runningCluster({ ...shape, version: FROM }, 1);
  for (const machine of source === 'preinstalled' ? sim.machines.values() : []) {
    machine.registry = false;
    machine.images = new Set([FROM, version].flatMap(imagesOf).filter((name) => !lacking.includes(name)));
    for (const program of ['kubeadm', 'kubelet']) installPackage(machine, program, version.slice(1), Date.now());
  }
  return { sim, to: { ...shape, version } };
}

it.each(['preinstalled', 'bundle'] as const)('an upgrade needs no image that never runs: %s', async (source) => {
  const { sim, to } = await airGapped(source);
  expect(await namedByPlan(sim, to)).toEqual([]);
  expect(await applyOnce(sim, to)).toBe('done');
  expect([...sim.check(), ...otherVersions(sim)]).toEqual([]);
});

it('an image without a registry in its name is found under containerd’s name for it', async () => {
  const { sim, to } = await airGapped('preinstalled');
  for (const { images } of sim.machines.values()) images.add('docker.io/coredns/coredns:v1.14.2');
  const ref = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubeadm-config' };
  for (const store of sim.kube.stores()) {
    const data = store.find(ref)?.data as { ClusterConfiguration: string };
    const settings = { ...parse(data.ClusterConfiguration), dns: { imageRepository: 'coredns' } };
    store.mergePatch(ref, { data: { ClusterConfiguration: stringify(settings) } });
  }
  expect.soft(await namedByPlan(sim, to)).toEqual([]);
  expect(await applyOnce(sim, to)).toBe('done');
});

async function namedByPlan(sim: SimCluster, to: Shape): Promise<readonly string[]> {
  become(sim, to);
  const [{ ports }, { signal }] = [sim.process(), new AbortController()];
  const made = await sim.clock.drive(makePlan(subjectOf(to), ports, { kind: 'apply' }, signal));
  const { found } = await sim.clock.drive(checkUpgrade(made, { kind: 'apply' }, ports, signal));
  return found.filter(({ code }) => code === 'check.images').map(({ message }) => message);
}

it('the plan names missing images, and a control plane gets them before it stops', async () => {
  const { sim, to } = await airGapped('preinstalled', [DNS, ETCD]);
  expect(await namedByPlan(sim, to)).toEqual([`cp-0 will pull ${DNS} and ${ETCD}`, `worker-0 will pull ${DNS}`]);
  const machine = machineOf(sim, 'cp-0');
  machine.images.add(ETCD);
  expect(await applyOnce(sim, to)).toContain(`upgrade.kubeadm: cp-0 cannot get the image ${DNS}`);
  machine.registry = true;
  expect(await applyUntil(sim, to, () => machine.images.has(DNS))).toBe(true);
  expect([sim.kube.versionOn(machine.id), sim.etcd.process(machine.id)?.version]).toEqual([FROM, '3.5.21']);
});

it('the plan names the image for restores, and without it no control plane stops', async () => {
  const { sim, to } = await airGapped('preinstalled', [], 'v1.34.1');
  expect(await namedByPlan(sim, to)).toEqual([`cp-0 will pull ${ETCD}`]);
  const machine = machineOf(sim, 'cp-0');
  expect(await applyOnce(sim, to)).toMatch(/^backup.restore-image/);
  expect(sim.kube.versionOn(machine.id)).toBe(FROM);
  machine.images.add(ETCD);
  expect(await applyOnce(sim, to)).toBe('done');
});
