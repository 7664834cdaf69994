import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { control, unitOf } from '../../../src/testing/sim/systemd.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const old: Shape = { ...shapeOf('stacked-3+1', 'bundle'), version: 'v1.35.4', containerd: 'v1.7.28' };
const NODES = ['cp-0', 'cp-1', 'cp-2', 'worker-0'];

async function stepsOf(sim: SimCluster, shape: Shape): Promise<readonly string[]> {
  become(sim, shape);
  const shown = await planOf(sim, shape);
  if (!('plan' in shown)) throw new Error(JSON.stringify(shown.refusals));
  return shown.plan.steps.map(({ kind, on }) => `${kind} on ${on}`);
}

const runningContainerd = (sim: SimCluster) =>
  NODES.flatMap((name) => sim.machines.get(hostId(name)) ?? []).map(
    (machine) => unitOf(machine, 'containerd.service').version,
  );

it('each node gets the containerd of the new bundle before its new kubelet', async () => {
  const sim = await runningCluster(old, 1);
  const wanted = { ...old, version: 'v1.36.3', containerd: 'v2.4.2' };
  const steps = await stepsOf(sim, wanted);
  for (const on of NODES)
    expect(steps.filter((step) => new RegExp(`(?:runtime|(?:plane|worker)-upgraded).* on ${on}$`).test(step))).toEqual([
      `runtime-programs on ${on}`,
      `container-runtime on ${on}`,
      `${on === 'worker-0' ? 'worker' : 'control-plane'}-upgraded on ${on}`,
    ]);
  expect(await applyOnce(sim, wanted)).toBe('done');
  expect([...sim.check(), ...otherVersions(sim), ...(await stepsOf(sim, wanted))]).toEqual([]);
  expect(runningContainerd(sim)).toEqual(NODES.map(() => 'v2.4.2'));
});

it('a worker gets its new containerd only when the worker before it has been upgraded', async () => {
  const three: Shape = { ...shapeOf('stacked-1+3', 'bundle'), version: 'v1.35.4', containerd: 'v1.7.28' };
  const sim = await runningCluster(three, 1);
  const workers = [...sim.machines.values()].filter(({ id }) => id.startsWith('worker-'));
  let most = 0;
  await applyUntil(sim, { ...three, version: 'v1.36.3', containerd: 'v2.4.2' }, () => {
    const begun = workers.filter((one) => one.program('containerd')?.version === 'v2.4.2');
    most = Math.max(most, begun.filter((one) => one.program('kubelet')?.version !== 'v1.36.3').length);
    return false;
  });
  expect([most, sim.check(), otherVersions(sim)]).toEqual([1, [], []]);
});

it('a bundle with another containerd and the same Kubernetes restarts containerd', async () => {
  const sim = await runningCluster(old, 1);
  const wanted = { ...old, containerd: 'v1.7.29' };
  expect(await applyOnce(sim, wanted)).toBe('done');
  expect([...sim.check(), ...(await stepsOf(sim, wanted))]).toEqual([]);
  expect(runningContainerd(sim)).toEqual(NODES.map(() => 'v1.7.29'));
});

it('a containerd that ends in the middle of an upgrade is replaced by that of another bundle', async () => {
  const sim = await runningCluster(old, 1);
  const wanted = { ...old, version: 'v1.36.3', containerd: 'v2.4.2' };
  const worker = sim.machines.get(hostId('worker-0'));
  expect(await applyUntil(sim, wanted, () => worker?.program('containerd')?.version === 'v2.4.2')).toBe(true);
  if (worker !== undefined) control(worker, 'stop', 'containerd.service', 0);
  await sim.clock.advance(60_000);
  expect(await applyOnce(sim, { ...wanted, containerd: 'v2.4.3' })).toBe('done');
  expect([...sim.check(), ...otherVersions(sim)]).toEqual([]);
  expect(runningContainerd(sim)).toEqual(NODES.map(() => 'v2.4.3'));
});

it('a control plane whose member is down is upgraded before containerd restarts on the others', async () => {
  const sim = await runningCluster(old, 1);
  const wanted = { ...old, version: 'v1.36.3', containerd: 'v2.4.2' };
  const isPrepared = () =>
    [...sim.machines.values()].every(({ files }) => files.get(paths.upgradePrepared)?.content.startsWith('v1.36.3'));
  expect(await applyUntil(sim, wanted, isPrepared)).toBe(true);
  sim.machines.get(hostId('cp-1'))?.remove('/etc/kubernetes/manifests/etcd.yaml');
  await sim.clock.advance(60_000);
  expect(await applyOnce(sim, wanted)).toBe('done');
  expect([...sim.check(), ...otherVersions(sim)]).toEqual([]);
});

it('a sandbox image that the kubelet has removed is there again before the containerd of a worker needs it', async () => {
  const shape = shapeOf('stacked-1+1', 'bundle');
  const sim = await runningCluster({ ...shape, version: 'v1.35.4', sandbox: '3.10.1' }, 1);
  const image = 'registry.k8s.io/pause:3.10.2';
  const worker = sim.machines.get(hostId('worker-0'));
  const seen = { removed: false, lacked: false };
  await applyUntil(sim, shape, () => {
    if (worker === undefined || sim.kube.versionOn(hostId('cp-0')) !== 'v1.36.3') return false;
    seen.removed ||= worker.images.delete(image);
    if (worker.files.get(paths.containerdConfig)?.content.includes(image)) seen.lacked ||= !worker.images.has(image);
    return false;
  });
  expect([seen, sim.check(), otherVersions(sim)]).toEqual([{ removed: true, lacked: false }, [], []]);
});

it.each(['a new cluster', 'a running cluster'])('%s with packages gets the containerd of a bundle', async (which) => {
  const plain = shapeOf('stacked-3+1', 'packages');
  const wanted = { ...plain, containerd: 'v2.3.4' };
  const sim = await runningCluster(which === 'a new cluster' ? wanted : plain, 1);
  expect(await applyOnce(sim, wanted)).toBe(which === 'a new cluster' ? 'nothing-to-do' : 'done');
  expect([...sim.check(), ...(await stepsOf(sim, wanted))]).toEqual([]);
  expect(runningContainerd(sim)).toEqual(NODES.map(() => 'v2.3.4'));
  expect(await applyOnce(sim, { ...wanted, version: 'v1.37.3', containerd: 'v2.4.2' })).toBe('done');
  expect([sim.check(), otherVersions(sim), runningContainerd(sim)]).toEqual([[], [], NODES.map(() => 'v2.4.2')]);
});

it('a containerd that somebody has installed beside the packages is not replaced', async () => {
  const plain = shapeOf('stacked-1+1', 'packages');
  const sim = await runningCluster(plain, 1);
  sim.machines.get(hostId('worker-0'))?.putFile('/usr/local/bin/containerd', 'theirs', '755', 0);
  expect(await applyOnce(sim, { ...plain, containerd: 'v2.3.4' })).toMatch(
    /^software\.foreign: \/usr\/local\/bin\/containerd on worker-0 is not from keelson/,
  );
});

it('with packages, each node gets the containerd of a bundle before its new kubelet', async () => {
  const plain = shapeOf('stacked-1+1', 'packages');
  const steps = await stepsOf(await runningCluster(plain, 1), { ...plain, version: 'v1.37.3', containerd: 'v2.3.4' });
  expect(steps.filter((step) => /^(?:runtime|control-plane-upgraded|worker-upgraded)/.test(step))).toEqual([
    'runtime-beside-packages on cp-0',
    'control-plane-upgraded on cp-0',
    'runtime-beside-packages on worker-0',
    'worker-upgraded on worker-0',
  ]);
});

it('a containerd that cannot serve the kubelet reaches one machine, however often apply runs', async () => {
  const plain = shapeOf('stacked-3+1', 'packages');
  const sim = await runningCluster(plain, 1);
  for (const machine of sim.machines.values())
    machine.putFile(paths.containerdConfig, 'snapshotter = "aufs"\n', '644', 0);
  for (const _run of [1, 2])
    expect(await applyOnce(sim, { ...plain, containerd: 'v2.3.4' })).toMatch(
      /^check\.runtime: .* cannot serve the kubelet/,
    );
  expect(runningContainerd(sim).filter((version) => version === 'v2.3.4')).toHaveLength(1);
});
