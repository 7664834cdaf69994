import { expect, it } from 'vitest';
import { KUBELET_SERVING } from '../../../src/desired/kubelet-serving.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { chainsTo } from '../../../src/model/x509.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { rotate } from '../sim/rotation.ts';
import { newCluster, type Shape, shapeOf } from '../sim/world.ts';

const hardened = (shape: Shape): Shape => ({ ...shape, hardened: true });
const small = shapeOf('stacked-1+1', 'preinstalled');

const nodesOf = ({ machines }: SimCluster) => [...machines.values()].filter(({ id }) => /^(?:cp|worker)-/.test(id));
const verifies = (sim: SimCluster): boolean =>
  nodesOf(sim).some(({ files }) => files.get(paths.apiServerManifest)?.content.includes('kubelet-certificate-auth'));
function unsigned(sim: SimCluster): string[] {
  const ca = sim.vault.clusterKeys.get('kubernetes-ca')?.public ?? '';
  return nodesOf(sim).flatMap(({ id, files }) =>
    chainsTo(files.get(KUBELET_SERVING.certPath)?.content ?? '', ca) ? [] : [id],
  );
}

async function expectHardened(sim: SimCluster, shape: Shape): Promise<void> {
  expect([verifies(sim), unsigned(sim)]).toEqual([true, []]);
  for (const { files } of nodesOf(sim)) {
    const content = expect.stringContaining('tlsCipherSuites');
    expect(files.get(paths.nodeKubeletConfig)).toMatchObject({ mode: '600', content });
    if (shape.source === 'bundle') expect(files.get(paths.kubeadmDropIn)?.mode).toBe('600');
  }
  expect(await applyOnce(sim, hardened(shape))).toBe('nothing-to-do');
  expect(sim.check()).toEqual([]);
}

it.each([shapeOf('stacked-3+1', 'bundle'), shapeOf('external-3+1+1', 'packages')])(
  'a cluster from $source is bootstrapped hardened, and can switch it off',
  async (shape) => {
    const sim = newCluster(hardened(shape), 1);
    expect(await applyOnce(sim, hardened(shape))).toBe('done');
    await expectHardened(sim, shape);
    expect([await applyOnce(sim, shape), await applyOnce(sim, shape)]).toEqual(['done', 'nothing-to-do']);
    expect(verifies(sim)).toBe(false);
    for (const { files } of nodesOf(sim))
      expect(files.get(paths.nodeKubeletConfig)?.content).not.toContain('tlsCipherSuites');
  },
);

it.each([
  ['alone', small, small],
  ['with an upgrade', { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.4' }, shapeOf('stacked-1+1', 'bundle')],
])('switched on %s, no API server verifies kubelets before all are signed', async (_how, from, to) => {
  const sim = await runningCluster(from, 1);
  await applyUntil(sim, hardened(to), () => verifies(sim));
  expect([verifies(sim), unsigned(sim)]).toEqual([true, []]);
  await sim.clock.advance(120_000);
  expect(await applyOnce(sim, hardened(to))).toBe('done');
  await expectHardened(sim, to);
});

it('a new node’s certificate is signed before keelson waits for the nodes', async () => {
  const planned = await planOf(newCluster(hardened(small), 1), hardened(small));
  const steps = 'plan' in planned ? planned.plan.steps : [];
  const signing = steps.filter(({ kind }) => kind === 'kubelet-serving').map(({ id }) => id);
  expect(signing).toHaveLength(2);
  expect(steps.find(({ kind }) => kind === 'nodes-ready')?.needs).toEqual(expect.arrayContaining(signing));
});

it('a hardened cluster stays so when its CA is replaced', async () => {
  const sim = await runningCluster(small, 1);
  await applyOnce(sim, hardened(small));
  expect(describeApplied(await rotate(sim, hardened(small), { keys: ['kubernetes-ca'] }))).toBe('done');
  await expectHardened(sim, small);
});

it('it is refused while a node has a certificate that keelson cannot sign', async () => {
  const sim = await runningCluster(small, 1);
  become(sim, hardened(small));
  const worker = sim.machines.get(hostId('worker-0'));
  const content = worker?.files.get(paths.nodeKubeletConfig)?.content ?? '';
  worker?.alter(paths.nodeKubeletConfig, { content: `${content}tlsCertFile: /etc/ssl/kubelet.crt\n` });
  expect(await applyOnce(sim, hardened(small))).toMatch(/^change\.setting: .*worker-0 has its own tlsCertFile/);
  worker?.alter(paths.nodeKubeletConfig, { content });
  sim.kube.stores()[0]?.put({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'gpu-7' } }, 'kubelet');
  expect(await applyOnce(sim, hardened(small))).toMatch(/^change\.setting: .*gpu-7 is not in cluster\.yaml/);
  expect(verifies(sim)).toBe(false);
});
