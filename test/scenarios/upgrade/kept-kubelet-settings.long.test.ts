import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { KUBELET_CONFIG } from '../../../src/testing/sim/kubelet.ts';
import { runningCluster } from '../sim/founded.ts';
import {
  applyFile,
  clusterFile,
  editFile,
  editKubelet,
  fileOn,
  NEW,
  OLD,
  planFile,
  runningKubelet,
  storeOf,
} from '../sim/tuned.ts';
import { otherVersions } from '../sim/versions.ts';
import { newCluster } from '../sim/world.ts';

const NODES = ['cp-0', 'worker-0'];
const TUNED = { maxPods: 250, cpuManagerPolicy: 'static' };
const PATCH = { name: 'kubeletconfiguration.yaml', content: stringify(TUNED) };
const files = { manifests: [], patches: { 'cp-0': [PATCH], 'worker-0': [PATCH] } };
const SOCKET = 'kubeadm.alpha.kubernetes.io/cri-socket';
const WORKER = { apiVersion: 'v1', kind: 'Node', name: 'worker-0' };

const kubelets = (sim: SimCluster) => NODES.map((on) => runningKubelet(sim, on));
const running = (version: string) => runningCluster(clusterFile(version).shape, 1);

describe.each([
  ['v1.36.1', NEW],
  [OLD, NEW],
  ['v1.33.13', 'v1.34.4'],
])('an upgrade from %s to %s', (from, to) => {
  it('keeps the kubelet patches of cluster.yaml, and a field that was set by hand', async () => {
    const first = clusterFile(from, { files });
    const sim = newCluster(first.shape, 1);
    expect(await applyFile(sim, first)).toBe('done');
    expect(kubelets(sim)).toMatchObject([TUNED, TUNED]);
    editKubelet(sim, 'worker-0', { podPidsLimit: 4096 });

    expect(await applyFile(sim, clusterFile(to, { files }))).toBe('done');
    expect(otherVersions(sim)).toEqual([]);
    const all = { ...TUNED, containerRuntimeEndpoint: expect.stringMatching(/^unix:/) };
    expect(kubelets(sim)).toMatchObject([all, { ...all, podPidsLimit: 4096 }]);
    expect(await applyFile(sim, clusterFile(to, { files }))).toBe('nothing-to-do');
  });
});

it('an upgrade leaves a config.yaml that the new kubelet accepts untouched, with its comments', async () => {
  const sim = await running(OLD);
  editFile(sim, 'worker-0', KUBELET_CONFIG, (text) => `${text}# This node has large disks.\nmaxPods: 200\n`);
  const before = fileOn(sim, 'worker-0', KUBELET_CONFIG);
  expect(await applyFile(sim, clusterFile(NEW))).toBe('done');
  expect(fileOn(sim, 'worker-0', KUBELET_CONFIG)).toBe(before);
});

describe.each([
  ['removed', 'MemoryManager', true, /MemoryManager, which v1\.36 no longer knows/],
  ['locked', 'UserNamespacesSupport', false, /UserNamespacesSupport to false, but v1\.36 has locked it to true/],
])('a feature gate that the new version has %s', (_how, gate, value, message) => {
  const spec = { kubelet: { featureGates: { [gate]: value } } };

  it('is an error in cluster.yaml', async () => {
    const { findings } = await planFile(await running(OLD), clusterFile(NEW, { spec }));
    expect(findings).toMatchObject([
      { code: 'upgrade.setting', severity: 'error', message: expect.stringMatching(message) },
    ]);
  });

  it('leaves config.yaml before the new kubelet starts, as the plan shows', async () => {
    const sim = await running(OLD);
    for (const on of NODES) editKubelet(sim, on, { featureGates: { [gate]: value, KubeletInUserNamespace: true } });
    const { lines } = await planFile(sim, clusterFile(NEW));
    expect(lines.filter((line) => line === `-  ${gate}: ${value}`)).toHaveLength(2);
    expect(await applyFile(sim, clusterFile(NEW))).toBe('done');
    for (const kubelet of kubelets(sim)) expect(kubelet?.featureGates).toEqual({ KubeletInUserNamespace: true });
  });
});

it('a feature gate that the running version has removed is a warning of the plan', async () => {
  const spec = { kubeProxy: { featureGates: { AppArmor: true } } };
  const { warnings } = await planFile(await running(OLD), clusterFile(OLD, { spec }));
  expect(warnings).toMatchObject([
    { code: 'check.setting', severity: 'warning', message: expect.stringContaining('AppArmor') },
  ]);
});

it('the new kubelet starts with failCgroupV1 of the same edit, and other fields wait for the next plan', async () => {
  const sim = await running(OLD);
  const next = clusterFile(NEW, { spec: { kubelet: { failCgroupV1: false, maxPods: 64 } } });
  const { lines } = await planFile(sim, next);
  expect(lines.filter((line) => /^\+(?:failCgroupV1|maxPods)/.test(line))).toEqual(
    NODES.map(() => '+failCgroupV1: false'),
  );
  expect(await applyFile(sim, next)).toBe('done');
  expect(kubelets(sim)).toMatchObject(NODES.map(() => ({ failCgroupV1: false, maxPods: 64 })));
});

it('a value in a worker’s config.yaml that the new kubelet refuses is found before anything stops', async () => {
  const sim = await running(OLD);
  editKubelet(sim, 'worker-0', { imageGCHighThresholdPercent: 180 });
  expect(await applyFile(sim, clusterFile(NEW))).toMatch(
    /^upgrade\.refused: the kubelet v1\.36\.3 on worker-0 .*imageGCHighThresholdPercent.*\[.*config\.yaml/,
  );
  expect(sim.kube.versionOn(hostId('cp-0'))).toBe(OLD);
});

describe('the annotation with the runtime’s socket', () => {
  it('is completed when kubeadm join ends before it', async () => {
    const first = clusterFile('v1.33.13');
    const sim = newCluster(first.shape, 1);
    sim.whenKubeadm(hostId('worker-0'), 'registered', () => sim.killKubeadm(hostId('worker-0')));
    expect(await applyFile(sim, first)).toBe('done');
    expect(storeOf(sim).find(WORKER)?.metadata.annotations?.[SOCKET]).toBe('unix:///run/containerd/containerd.sock');
  });

  it('is no reason to rewrite the kubelet’s files with v1.37, which ignores it', async () => {
    const sim = await running('v1.36.3');
    storeOf(sim).mergePatch(WORKER, {
      metadata: { annotations: { [SOCKET]: 'unix:///run/containerd/containerd.sock' } },
    });
    expect((await planFile(sim, clusterFile('v1.37.3'))).lines.join('\n')).not.toContain('the runtime’s socket');
    expect(await applyFile(sim, clusterFile('v1.37.3'))).toBe('done');
    expect(otherVersions(sim)).toEqual([]);
  });

  it('is given to a Node that lacks it before kubeadm upgrades that node', async () => {
    const sim = await running('v1.33.13');
    storeOf(sim).mergePatch(WORKER, { metadata: { annotations: { [SOCKET]: null } } });
    expect((await planFile(sim, clusterFile('v1.34.4'))).lines.join('\n')).toContain(
      `annotate Node worker-0 with ${SOCKET}`,
    );
    expect(await applyFile(sim, clusterFile('v1.34.4'))).toBe('done');
    expect(otherVersions(sim)).toEqual([]);
  });
});
