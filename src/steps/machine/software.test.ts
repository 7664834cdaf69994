import { describe, expect, it } from 'vitest';
import { apply, codeOf, planOf } from '../../../test/scenarios/sim/apply.ts';
import { bundle } from '../../../test/scenarios/sim/bundle.ts';
import { type Drift, spoil } from '../../../test/scenarios/sim/drift.ts';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { newCluster, type Shape } from '../../../test/scenarios/sim/world.ts';
import { desire } from '../../desired/desire.ts';
import { paths } from '../../desired/paths.ts';
import { hostId } from '../../model/ids.ts';
import type { PlannedStep } from '../../plan/types.ts';
import type { SimCluster } from '../../testing/sim/cluster.ts';
import { filesFact } from '../../testing/views/facts.ts';
import { openVault, unit } from '../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { done, worldWith } from '../../testing/world.ts';
import { bundleImages } from './software.ts';

const shape: Shape = { members: 3, source: 'bundle' };
const hosts = ['etcd-0', 'etcd-1', 'etcd-2'].map(hostId);
const SOFTWARE = ['bundle-programs', 'container-runtime'];

async function softwareSteps(sim: SimCluster): Promise<readonly PlannedStep[]> {
  const shown = await planOf(sim, shape);
  if (!('plan' in shown)) throw new Error(shown.refusals.map((f) => f.message).join());
  return shown.plan.steps.filter((s) => SOFTWARE.includes(s.kind));
}

describe('programs and containerd', () => {
  it('are placed and started side by side before the founding', async () => {
    const steps = await softwareSteps(newCluster(shape, 1));
    expect(steps).toHaveLength(6);
    for (const step of steps) {
      expect(step.risk).toBe('safe');
      expect(step.quorum).toBeUndefined();
    }
  });

  it.each<[Drift, string]>([
    ['edit containerd configuration', 'container-runtime'],
    ['edit containerd.service', 'container-runtime'],
    ['replace runc of the bundle', 'bundle-programs'],
  ])('are changed on one machine after the other under a running cluster: %s', async (drift, kind) => {
    const sim = await runningCluster(shape, 1);
    for (const host of hosts) spoil(sim, host, drift);
    const steps = await softwareSteps(sim);
    expect(steps.map((s) => [s.kind, s.risk, s.quorum])).toEqual(
      hosts.map(() => [kind, 'disruptive', expect.objectContaining({ stay: 2, need: 2 })]),
    );
    for (const [n, step] of steps.entries()) expect(step.needs).toEqual(n === 0 ? [] : [steps[n - 1]?.id]);
    expect((await sim.clock.drive(apply(sim.process(), shape))).is).toBe('done');
    expect(await softwareSteps(sim)).toEqual([]);
  });

  it('are left alone on a healthy member while another is ill', async () => {
    const sim = await runningCluster(shape, 1);
    sim.cutOff(hostId('etcd-0'), 'peers');
    spoil(sim, hostId('etcd-1'), 'edit containerd configuration');
    await sim.clock.advance(20_000);
    const ended = await sim.clock.drive(apply(sim.process(), shape));
    expect(codeOf(ended)).toBe('safety.quorum');
  });

  it('a kubeadm that is not the bundle’s is replaced without disturbing anybody', async () => {
    const sim = await runningCluster(shape, 1);
    sim.machines.get(hostId('etcd-1'))?.alter('/usr/local/bin/kubeadm', { inode: 1 });
    expect((await softwareSteps(sim)).map((s) => [s.kind, s.risk])).toEqual([['bundle-programs', 'safe']]);
  });
});

describe('images of a bundle', () => {
  const own = {
    ...bundle,
    images: ['haproxy', 'keepalived', 'kube-vip', 'kube-apiserver', 'busybox'].map((name) => ({
      name: `registry.example.com/${name}:1`,
      version: '1',
      path: 'x',
      sha256: '',
      sizeBytes: 1,
    })),
  };
  const imported = (on: string, loadBalancer: string): string[] => {
    const controlPlane = `    loadBalancer: { virtualIP: 10.77.0.100, ${loadBalancer} }\n`;
    const endpoint = loadBalancer.includes('kube-vip') ? '10.77.0.100:6443' : '10.77.0.100:8443';
    const hosts = '    - { name: worker-0, address: 10.77.0.30, roles: [worker] }';
    const view = nodesView(stackedConfig({ controlPlane, endpoint, hosts }), {
      hosts: { [on]: { images: [], files: { at: new Map(), text: new Map(), entries: [], publicKeys: new Map() } } },
    });
    const software = { source: 'bundle', bundle: { directory: '/b', manifest: own } } as const;
    const { config } = view.desired;
    const desired = desire(config, openVault('founding'), software);
    const check = bundleImages.bind({}, hostId(on)).judge({ ...view, desired });
    const lines = check.is === 'needed' ? check.changes.map(({ summary }) => summary) : [];
    return lines.map((line) => /\/([a-z-]+):1 /.exec(line)?.[1] ?? line);
  };
  const pods =
    'kind: haproxy-keepalived, runAs: static-pod, images: { haproxy: "registry.example.com/haproxy:1", keepalived: "registry.example.com/keepalived:1" }';

  it.each([
    ['cp-1', 'kind: haproxy-keepalived', ['kube-apiserver', 'busybox']],
    ['cp-1', pods, ['haproxy', 'keepalived', 'kube-apiserver', 'busybox']],
    ['worker-0', pods, ['busybox']],
    [
      'cp-1',
      'kind: kube-vip, images: { kubeVip: "registry.example.com/kube-vip:1" }',
      ['kube-vip', 'kube-apiserver', 'busybox'],
    ],
  ])(
    'that a load balancer needs are on control planes, and only where it does: %s, %s',
    (on, loadBalancer, expected) => {
      expect(imported(on, loadBalancer)).toEqual(expected);
    },
  );

  it('are not called missing while containerd cannot tell', () => {
    const changes = (loaded: boolean): string[] => {
      const units = new Map([['containerd.service', { ...unit('inactive'), loaded }]]);
      const view = nodesView(stackedConfig(), { hosts: { 'cp-1': { images: null, files: filesFact(), units } } });
      const software = { source: 'bundle', bundle: { directory: '/b', manifest: own } } as const;
      const desired = desire(view.desired.config, openVault('founding'), software);
      const check = bundleImages.bind({}, hostId('cp-1')).judge({ ...view, desired });
      return check.is === 'needed' ? check.changes.map(({ summary }) => summary) : [];
    };
    expect(changes(false)).toEqual(['import registry.example.com/kube-apiserver:1 (1 MB)', expect.any(String)]);
    expect(changes(true)).toEqual(['import what is missing: containerd.service cannot tell before it runs']);
  });

  it('are resumed after an interrupted transfer, whose directory is only removed once all are there', () => {
    const lastChange = (images: string[]) => {
      const files = filesFact({ [paths.imageDirectory]: '' });
      const view = nodesView(stackedConfig(), { hosts: { 'cp-1': { images, files, units: new Map() } } });
      const software = { source: 'bundle', bundle: { directory: '/b', manifest: own } } as const;
      const desired = desire(view.desired.config, openVault('founding'), software);
      const check = bundleImages.bind({}, hostId('cp-1')).judge({ ...view, desired });
      return check.is === 'needed' ? check.changes.at(-1)?.summary : undefined;
    };
    expect(lastChange([])).toMatch(/^resume the interrupted transfer/);
    expect(lastChange(own.images.map(({ name }) => name))).toMatch(/^remove /);
  });

  it('are missed at once when the kubelet has removed them again', async () => {
    const on = hostId('cp-1');
    const view = nodesView(stackedConfig(), { hosts: { [on]: { images: [], files: filesFact(), units: new Map() } } });
    const software = { source: 'bundle', bundle: { directory: '/b', manifest: own } } as const;
    const desired = desire(view.desired.config, openVault('founding'), software);
    const applied = (listed: string): Promise<void> => {
      const host = {
        id: on,
        run: async () => done(),
        runAll: async () => [done(listed)],
        putArtefact: async () => 'written' as const,
      };
      return bundleImages.bind({}, on).apply(worldWith({ host }), { ...view, desired });
    };
    const wanted = own.images.map(({ name }) => name);
    await applied(`${wanted.join('\n')}\n`);
    await expect(
      applied(`${wanted.filter((name) => !name.includes('kube-apiserver')).join('\n')}\n`),
    ).rejects.toMatchObject({
      code: 'software.images-removed',
      message: expect.stringContaining('kube-apiserver'),
    });
  });
});
