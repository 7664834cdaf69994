import { expect, it } from 'vitest';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { nodeKubeletConfig } from '../../../src/steps/kubernetes/kubelet/node-kubelet-config.ts';
import { KUBELET_CONFIG } from '../../../src/testing/sim/kubelet.ts';
import { control, REFUSED } from '../../../src/testing/sim/systemd.ts';
import { worldWith } from '../../../src/testing/world.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { settingsNotApplied } from '../sim/settings.ts';
import { configOf, policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const KUBE_VIP = '/etc/kubernetes/manifests/kube-vip.yaml';

it.each([1, 2])('changed settings take one API server away at a time (seed %i)', async (seed) => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = await runningCluster(shape, seed);
  const changed: Shape = { ...shape, changed: ['an argument of the API server', 'an argument of etcd'] };
  sim.reconfigure(configOf(changed));
  const away = new Set<string>();
  let most = 0;
  const onCall = (): void => {
    const down = [...sim.machines.keys()].filter((id) => id.startsWith('cp-') && sim.kube.server(id).is !== 'ready');
    for (const id of down) away.add(id);
    most = Math.max(most, down.length);
  };
  const ended = await sim.clock.drive(apply(sim.process({ onCall }), changed));
  expect(ended.is).toBe('done');
  expect(settingsNotApplied(sim)).toEqual([]);
  // Each API server was away at some time, so the test would see two at once.
  expect([...away].sort()).toEqual(['cp-0', 'cp-1', 'cp-2'] satisfies string[] as HostId[]);
  expect(most).toBe(1);
});

it('an API server goes on with its present settings when it would refuse the new ones', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const manifest = (): string | undefined =>
    sim.machines.get(hostId('cp-0'))?.files.get('/etc/kubernetes/manifests/kube-apiserver.yaml')?.content;
  const before = manifest();
  const changed: Shape = { ...shape, changed: ['a value that the API server refuses when it starts'] };
  sim.reconfigure(configOf(changed));
  expect(describeApplied(await sim.clock.drive(apply(sim.process(), changed)))).toMatch(
    /^kube\.component-down: kube-apiserver on cp-0 refuses its new settings, and keeps running with the current ones: the service/,
  );
  expect([manifest(), sim.kube.server(hostId('cp-0')).is]).toEqual([before, 'ready']);
});

it.each([
  ['stacked-3+1@kube-vip', 'an argument of the API server', 1],
  ['stacked-3+1@kube-vip', 'an argument of etcd', 1],
  ['external-3+2+1@kube-vip', 'an argument of etcd', 0],
  ['stacked-3+1@services', 'an argument of the API server', 0],
] as const)('a plan says if the endpoint goes down with an API server: %s, %s', async (text, change, count) => {
  const shape = shapeOf(text, 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const changed: Shape = { ...shape, changed: [change] };
  sim.reconfigure(configOf(changed));
  const { signal } = new AbortController();
  const { result } = await sim.clock.drive(
    makePlan(subjectOf(changed), sim.process().ports, { kind: 'apply' }, signal),
  );
  expect(result.ok).toBe(true);
  expect(result.warnings.filter(({ code }) => code === 'endpoint.unreachable')).toHaveLength(count);
});

it('another kube-vip comes to one control plane after the other: somebody always carries the address', async () => {
  const shape = shapeOf('stacked-3+1@kube-vip', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const controlPlanes = [...sim.machines.values()].filter(({ files }) => files.has(KUBE_VIP));
  const wanted = controlPlanes.map(({ files }) => files.get(KUBE_VIP)?.content ?? '');
  for (const [n, machine] of controlPlanes.entries())
    machine.putFile(KUBE_VIP, `${wanted[n]}# an older one\n`, '600', sim.clock.now().getTime() / 1000);
  const carrying = new Set<number>();
  let going = true;
  const watch = async (): Promise<void> => {
    for (; going; await sim.clock.sleep(100))
      carrying.add(controlPlanes.filter(({ files }) => files.has(KUBE_VIP)).length);
  };
  const watching = watch();
  expect((await sim.clock.drive(apply(sim.process(), shape))).is).toBe('done');
  going = false;
  await sim.clock.drive(watching);
  expect(controlPlanes.map(({ files }) => files.get(KUBE_VIP)?.content)).toEqual(wanted);
  // kube-vip was away from each control plane at some time, and never from two at once.
  expect(carrying).toEqual(new Set([3, 2]));
});

it('a kube-vip that does not come up is put back, and the address stays with the others', async () => {
  const shape = shapeOf('stacked-3+1@kube-vip', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const manifests = () => [...sim.machines.values()].map((m) => m.files.get(KUBE_VIP)?.content);
  const before = manifests();
  const changed = shapeOf('stacked-3+1@broken-kube-vip', 'preinstalled');
  sim.reconfigure(configOf(changed));
  for (const _time of [1, 2]) {
    const ended = await sim.clock.drive(apply(sim.process(), changed));
    expect(describeApplied(ended)).toBe('kube.component-down: kube-vip on cp-0 does not come up with its new manifest');
    expect(manifests()).toEqual(before);
  }
});

it('what nodes were given when they joined is taken away with its lines in cluster.yaml', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster({ ...shape, changed: ['what nodes are given'] }, 1);
  expect(settingsNotApplied(sim)).toEqual([]);
  sim.reconfigure(configOf(shape));
  expect(settingsNotApplied(sim)).toEqual([
    'the node cp-0 has , not node-role.kubernetes.io/control-plane',
    'the node worker-0 has batch,tier,topology.kubernetes.io/zone, not ',
  ]);
  expect((await sim.clock.drive(apply(sim.process(), shape))).is).toBe('done');
  expect(settingsNotApplied(sim)).toEqual([]);
});

it('a kubelet that ends with what it was given stays the only one, also if the rollback was interrupted', async () => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const changed: Shape = { ...shape, changed: ['a field that the kubelet refuses'] };
  sim.reconfigure(configOf(changed));
  const first = sim.machines.get(hostId('cp-0'));
  const content = `${first?.files.get(KUBELET_CONFIG)?.content}imageGCHighThresholdPercent: 180\n`;
  first?.alter(KUBELET_CONFIG, { content });
  if (first !== undefined) control(first, 'restart', 'kubelet.service', sim.clock.now().getTime());
  const given = () =>
    [...sim.machines].flatMap(([id, { files }]) =>
      REFUSED.test(files.get('/var/lib/kubelet/config.yaml')?.content ?? '') ? [id] : [],
    );
  for (const _time of [1, 2, 3]) {
    const ended = await sim.clock.drive(apply(sim.process(), changed));
    expect(describeApplied(ended)).toContain('kubelet.ends: the kubelet on cp-0 does not stay up');
    expect(given()).toEqual(['cp-0']);
    await sim.clock.advance(60_000);
  }
  // After each start the kubelet looks for a moment as if it ran. Nothing seems to be wrong there then, and the next machine would get the same configuration.
  const { signal } = new AbortController();
  const { ports } = sim.process();
  const { view } = await sim.clock.drive(makePlan(subjectOf(changed), ports, { kind: 'apply' }, signal, policy));
  const world = worldWith({ kube: ports.kube, clock: sim.clock, signal });
  await expect(sim.clock.drive(nodeKubeletConfig.bind({}, hostId('cp-1')).apply(world, view))).rejects.toMatchObject({
    code: 'kubelet.ends',
    message:
      'the kubelet on cp-0, which already has the new settings, no longer reports to the API server, so keelson does not apply them to cp-1',
  });
});
