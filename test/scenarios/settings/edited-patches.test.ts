import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { DNS } from '../../../src/facts/kube-dns.ts';
import { hostId } from '../../../src/model/ids.ts';
import { planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { applyFile, clusterFile, editKubelet, fileOn, NEW, planFile, runningKubelet, storeOf } from '../sim/tuned.ts';
import { newCluster } from '../sim/world.ts';

// Tests later edits of the patches that kubeadm applies only once.

const NODES = ['cp-0', 'worker-0'];
const KUBELET = 'kubeletconfiguration.yaml';

function having(patches: Readonly<Record<string, string>>) {
  const all = Object.entries(patches).map(([name, content]) => ({ name, content }));
  const ofWorker = all.filter(({ name }) => name.startsWith('kubelet'));
  const files = { manifests: [], patches: { 'cp-0': all, 'worker-0': ofWorker } };
  return clusterFile(NEW, { files, spec: { kubelet: { maxPods: 70 } } });
}

it('kubelets follow an edited and a deleted patch, and keep what was set by hand', async () => {
  const first = having({ [KUBELET]: 'maxPods: 50\nfeatureGates: {KubeletInUserNamespace: false}\n' });
  const sim = newCluster(first.shape, 1);
  expect(await applyFile(sim, first)).toBe('done');
  expect(await planFile(sim, first)).toMatchObject({ lines: [], warnings: [] });
  const commented = having({ [KUBELET]: '# Why.\nmaxPods: 50\nfeatureGates: {KubeletInUserNamespace: false}' });
  expect((await planFile(sim, commented)).lines.join()).not.toContain('restart');

  editKubelet(sim, 'worker-0', { maxPods: 55, maxOpenFiles: 4096 });
  const drifted = await planFile(sim, first);
  expect(drifted.lines).not.toContain(`change ${paths.nodeKubeletConfig}`);
  expect(drifted.warnings).toMatchObject([
    {
      code: 'check.setting',
      severity: 'warning',
      message: 'the kubelet on worker-0 does not have the values that your kubeadm patches set for maxPods',
    },
  ]);

  const second = having({ [KUBELET]: 'maxPods: 60\npodPidsLimit: 512\n' });
  expect((await planFile(sim, second)).lines).toContain('+maxPods: 60');
  expect(await applyFile(sim, second)).toBe('done');
  for (const on of NODES) {
    expect(runningKubelet(sim, on)).toMatchObject({ maxPods: 60, podPidsLimit: 512 });
    expect(runningKubelet(sim, on)).not.toHaveProperty('featureGates');
  }
  expect((await planFile(sim, second)).lines).toEqual([]);

  expect(await applyFile(sim, having({}))).toBe('done');
  expect(runningKubelet(sim, 'worker-0')).toMatchObject({ maxPods: 70, maxOpenFiles: 4096 });
  expect(runningKubelet(sim, 'worker-0')).not.toHaveProperty('podPidsLimit');
  expect(sim.machines.get(hostId('worker-0'))?.children(paths.patchDirectory)).toEqual([]);
  expect((await planFile(sim, having({}))).lines).toEqual([]);
  expect(sim.check()).toEqual([]);
});

it('the edit of a kubelet patch is not lost when a run fails after it has placed the patch', async () => {
  const sim = await runningCluster(having({}).shape, 1);
  const edited = having({ [KUBELET]: 'podPidsLimit: 512\n' });
  const cut = (): void => {
    if (NODES.every((on) => fileOn(sim, on, `${paths.patchDirectory}/${KUBELET}`) !== '')) throw new Error('cut');
  };
  expect(await applyFile(sim, edited, cut).catch(() => 'cut')).not.toBe('done');
  expect((await planFile(sim, edited)).lines.filter((line) => line === '+podPidsLimit: 512')).toHaveLength(2);
});

it('an edit of a kubelet patch whose result keelson cannot work out is refused', async () => {
  const { shape, subject } = having({
    'kubeletconfiguration+json.yaml': '[{op: add, path: /clusterDNS/-, value: 10.0.0.1}]',
  });
  const sim = await runningCluster(shape, 1);
  expect(await planOf(sim, shape, undefined, subject)).toMatchObject({
    refusals: [{ code: 'change.setting', message: expect.stringContaining('kubeletconfiguration+json.yaml') }],
  });
});

it('an edit of CoreDNS’s patch is refused until the printed annotation confirms it', async () => {
  const name = 'corednsdeployment.yaml';
  const edited = having({ [name]: 'spec: {minReadySeconds: 7}\n' });
  const sim = await runningCluster(edited.shape, 1);
  const refusalsOf = async ({ shape, subject } = edited) => {
    const shown = await planOf(sim, shape, undefined, subject);
    return 'refusals' in shown ? shown.refusals : [];
  };
  const [refusal] = await refusalsOf();
  expect(refusal).toMatchObject({ code: 'change.setting', message: expect.stringContaining('kube-system/coredns') });
  const [, key = '', value = ''] = /annotate .* deployment coredns (\S+)=(\w+)/.exec(Object(refusal).action) ?? [];
  const dns = storeOf(sim).find(DNS);
  if (dns !== undefined)
    storeOf(sim).put({ ...dns, metadata: { ...dns.metadata, annotations: { [key]: value } } }, 'kubectl');
  expect(await applyFile(sim, edited)).toBe('done');
  expect(fileOn(sim, 'cp-0', `${paths.patchDirectory}/${name}`)).toContain('7');

  expect(await refusalsOf(having({ [name]: '# Why.\nspec: {minReadySeconds: 7}\n' }))).toEqual([]);
  expect(await refusalsOf(having({ [name]: 'spec: {minReadySeconds: 8}\n' }))).toHaveLength(1);
  expect(await refusalsOf(having({}))).toHaveLength(1);
});

it('a repair of the API server neither is refused for an edit of CoreDNS’s patch, nor hides it', async () => {
  const edited = having({ 'corednsdeployment.yaml': 'spec: {minReadySeconds: 7}\n' });
  const sim = await runningCluster(edited.shape, 1);
  sim.machines.get(hostId('cp-0'))?.remove(paths.apiServerManifest);
  await sim.clock.advance(60_000);
  await applyFile(sim, edited);
  expect(fileOn(sim, 'cp-0', paths.apiServerManifest)).not.toBe('');
  expect(await planOf(sim, edited.shape, undefined, edited.subject)).toMatchObject({
    refusals: [{ code: 'change.setting' }],
  });
});
