import { expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import type { PatchFile } from '../../../src/config/fields/kubeadm-patches.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, planOf } from '../sim/apply.ts';
import { newCluster, shapeOf, subjectOf } from '../sim/world.ts';

// Tests patches of what kubeadm makes: keelson and kubeadm must get the same result from them.

const shape = shapeOf('stacked-3+1', 'preinstalled');
const controlPlanes = ['cp-0', 'cp-1', 'cp-2'].map(hostId);
const labelled = (value: string): PatchFile => ({
  name: 'etcd0+merge.yaml',
  content: `metadata: {labels: {patched: "${value}"}}\n`,
});
const apiServer: PatchFile = { name: 'kube-apiserver.yaml', content: 'metadata: {annotations: {of: patch}}\n' };
const kubelet: PatchFile = { name: 'kubeletconfiguration.yaml', content: 'maxPods: 50\n' };

function subjectWith(etcd: readonly PatchFile[]): Subject {
  const { config, ...rest } = subjectOf(shape);
  const own = { ...config };
  const patches = {
    ...Object.fromEntries(controlPlanes.map((host) => [host, [...etcd, apiServer, kubelet]])),
    'worker-0': [kubelet],
  };
  const files = { manifests: [], patches };
  return { ...rest, config: own, files, configDigest: configDigest(own, files) };
}

async function changes(sim: SimCluster, subject: Subject): Promise<readonly string[]> {
  const shown = await planOf(sim, shape, undefined, subject);
  if (!('plan' in shown)) throw new Error(shown.refusals.map((refusal) => refusal.message).join('; '));
  return shown.plan.steps.flatMap(({ on, changes: own }) => own.map(({ summary }) => `${on}: ${summary}`));
}

it('are there before kubeadm runs, and in etcd’s manifest as kubeadm makes it anew', async () => {
  const subject = subjectWith([labelled('once')]);
  const sim = new SimCluster({ ...newCluster(shape, 1).options, config: subject.config });
  const apply1 = (what: Subject) => sim.clock.drive(apply(sim.process(), shape, { subject: what }));
  const manifestOn = (host: (typeof controlPlanes)[number]) =>
    sim.machines.get(host)?.files.get(paths.manifest)?.content;
  sim.startClients();
  expect(await apply1(subject)).toEqual({ is: 'done' });
  await sim.clock.advance(5_000);
  for (const host of controlPlanes) {
    expect(manifestOn(host)).toContain('patched: once');
    expect(sim.machines.get(host)?.files.get(paths.apiServerManifest)?.content).toContain('of: patch');
    const file = sim.machines.get(host)?.files.get(`${paths.patchDirectory}/etcd0+merge.yaml`);
    expect(file).toMatchObject({ mode: '600', owner: 'root' });
    expect(sim.machines.get(host)?.files.get(paths.patchDirectory)).toMatchObject({ type: 'directory', mode: '700' });
  }
  expect(sim.machines.get(hostId('worker-0'))?.children(paths.patchDirectory)).toEqual([
    `${paths.patchDirectory}/kubeletconfiguration.yaml`,
  ]);
  expect(await changes(sim, subject)).toEqual([]);

  // Another patch leads to another manifest, on one member after the other.
  const other = subjectWith([labelled('twice')]);
  const needed = await changes(sim, other);
  for (const host of controlPlanes) {
    expect(needed).toContain(`${host}: change ${paths.patchDirectory}/etcd0+merge.yaml`);
    expect(needed).toContain(`${host}: change ${paths.manifest}`);
  }
  expect(await apply1(other)).toEqual({ is: 'done' });
  await sim.clock.advance(5_000);
  for (const host of controlPlanes) expect(manifestOn(host)).toContain('patched: twice');

  // A patch that is not given any more is removed from the machines.
  const none = subjectWith([]);
  expect(await changes(sim, none)).toContain(`cp-0: remove ${paths.patchDirectory}/etcd0+merge.yaml`);
  expect(await apply1(none)).toEqual({ is: 'done' });
  await sim.clock.advance(5_000);
  for (const host of controlPlanes) expect(manifestOn(host)).not.toContain('patched');
  expect(await changes(sim, none)).toEqual([]);
  expect(sim.check()).toEqual([]);
  sim.stopClients();
});
