import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import type { Fields } from '../../../src/model/fields.ts';
import { hostId } from '../../../src/model/ids.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { haproxyServers } from '../../../src/render/haproxy.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { installByHand } from '../../../src/testing/sim/machine-software.ts';
import { outlineOf } from '../../../src/testing/sim/outline.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { planOf } from '../sim/apply.ts';
import { asked } from '../sim/having.ts';
import { applyFile, type ClusterFile, clusterFile, fileOn, NEW, OLD, planFile, serversIn } from '../sim/tuned.ts';
import { newCluster, type Shape } from '../sim/world.ts';

const LOCAL = '127.0.0.1:7445';
const VIRTUAL = '10.77.0.100';
const WORKER = hostId('worker-0');

const fileWith = (text: string, more: Partial<Shape> & { spec?: Fields } = {}) =>
  clusterFile(more.version ?? NEW, { text, source: 'packages', ...more });
const listedOn = (sim: SimCluster, on: string) => haproxyServers(fileOn(sim, on, paths.localHaproxyConfig));
const virtualIps = (sim: SimCluster) => [...sim.machines.values()].flatMap((one) => outlineOf(one).virtualIps);

async function running(file: ClusterFile): Promise<SimCluster> {
  const sim = newCluster(file.shape, 1);
  await arrives(sim, file);
  return sim;
}

/** Applies the file, and expects that nothing is left to do. */
async function arrives(sim: SimCluster, file: ClusterFile, onCall?: () => void): Promise<void> {
  expect(await applyFile(sim, file, onCall)).toBe('done');
  expect([await applyFile(sim, file), sim.violations]).toEqual(['nothing-to-do', []]);
}

/** Returns a watcher, and the servers that the worker's kubelet has named at a time when they led nowhere. */
function watchWorker(sim: SimCluster): { watch: () => void; dead: ReadonlySet<string> } {
  const dead = new Set<string>();
  const watch = () => {
    const worker = sim.machines.get(WORKER);
    const server = worker && outlineOf(worker).kubelet?.server;
    if (worker && server && sim.kube.reach(worker, server) === null) dead.add(server);
  };
  return { watch, dead };
}

it('all clients of a new cluster use the loopback', async () => {
  const sim = await running(fileWith('stacked-3+1@local'));
  expect([[...serversIn(sim)], virtualIps(sim)]).toEqual([[LOCAL], []]);
  for (const on of ['cp-0', 'cp-2', 'worker-0']) expect(listedOn(sim, on)).toEqual(['cp-0', 'cp-1', 'cp-2']);
});

it('with a bundle, each node needs haproxy before anything changes, and the machines of etcd do not', async () => {
  const file = fileWith('external-3+2+1@local', { source: 'bundle' });
  const sim = newCluster(file.shape, 1);
  expect(await applyFile(sim, file)).toMatch(/^load-balancer.programs: cp-0 .*apt-get install -y haproxy/);
  expect(fileOn(sim, 'etcd-0', paths.record)).toBe('');
  for (const machine of sim.machines.values())
    if (!machine.id.startsWith('etcd')) installByHand(machine, 'haproxy', sim.clock.wallMs());
  await arrives(sim, file);
  expect([listedOn(sim, 'etcd-0'), listedOn(sim, 'worker-0')]).toEqual([[], ['cp-0', 'cp-1']]);
});

it('a new cluster takes no load balancer machines', async () => {
  const { nodes = expect.fail() } = fileWith('stacked-1+1@local').shape;
  const file = fileWith('stacked-1+1@local', { nodes: { ...nodes, balancers: 1 } });
  expect(await applyFile(newCluster(file.shape, 1), file)).toMatch(/^change.load-balancer: lb-0 has the role/);
});

it('status names a stopped load balancer as the cause, and apply starts it', async () => {
  const file = fileWith('stacked-1+1@local');
  const sim = await running(file);
  control(sim.machines.get(WORKER) ?? expect.fail(), 'stop', 'haproxy-local.service', sim.clock.wallMs());
  for (let n = 0; n < 2; n += 1) {
    await asked(sim, file.subject, readStatus);
    await sim.clock.advance(60_000);
  }
  const { findings } = await asked(sim, file.subject, readStatus);
  expect(findings[0]).toMatchObject({ code: 'status.load-balancer', host: 'worker-0' });
  expect(findings).toContainEqual(expect.objectContaining({ code: 'status.node-not-ready', cause: expect.anything() }));
  await arrives(sim, file);
  expect((await asked(sim, file.subject, readStatus)).healthy).toBe(true);
});

it.each([paths.localHaproxyConfig, paths.localHaproxyUnit])(
  'status names a lost %s, and apply puts it back',
  async (path) => {
    const file = fileWith('stacked-1+1@local');
    const sim = await running(file);
    sim.machines.get(WORKER)?.remove(path);
    const { healthy, findings } = await asked(sim, file.subject, readStatus);
    expect([healthy, findings[0]?.message]).toEqual([false, expect.stringContaining(path)]);
    await arrives(sim, file);
    expect((await asked(sim, file.subject, readStatus)).healthy).toBe(true);
  },
);

it('the only control plane is replaced, and the worker never lacks the API', async () => {
  const sim = await running(fileWith('external-3+1+1@local'));
  const { watch, dead } = watchWorker(sim);
  await arrives(sim, fileWith('external-3+2+1-cp-0@local'), watch);
  expect([listedOn(sim, 'worker-0'), listedOn(sim, 'cp-0'), [...dead]]).toEqual([['cp-1'], [], []]);
});

it('a worker that was down while all control planes were replaced catches up', async () => {
  const sim = await running(fileWith('external-3+1+2@local'));
  const replaced = fileWith('external-3+2+2-cp-0@local');
  sim.powerOff(WORKER);
  expect(await applyFile(sim, replaced)).toMatch(/^host.unreachable: worker-0/);
  sim.powerOn(WORKER);
  await sim.clock.advance(60_000);
  const { watch, dead } = watchWorker(sim);
  watch();
  expect([listedOn(sim, 'worker-0'), listedOn(sim, 'worker-1'), [...dead]]).toEqual([['cp-0'], ['cp-1'], [LOCAL]]);
  const { findings } = await asked(sim, replaced.subject, readStatus);
  expect(findings[0]?.message).toMatch(/worker-0 lacks the present address of cp-1, so this node cannot reach the API/);
  await arrives(sim, replaced);
  expect(listedOn(sim, 'worker-0')).toEqual(['cp-1']);
});

it.each(['the address of cp-0', 'the network of all machines'] as const)('the nodes follow %s', async (change) => {
  const sim = await running(fileWith('stacked-3+1@local'));
  const moved = fileWith('stacked-3+1@local', { changed: [change] });
  await arrives(sim, moved);
  expect(fileOn(sim, 'worker-0', paths.localHaproxyConfig)).toContain(
    `cp-0 ${moved.subject.config.spec.hosts[0]?.address}:6443`,
  );
});

it('an upgrade keeps the API for the worker', async () => {
  const sim = await running(fileWith('stacked-3+1@local', { version: OLD }));
  const { watch, dead } = watchWorker(sim);
  await arrives(sim, fileWith('stacked-3+1@local'), watch);
  expect([...dead]).toEqual([]);
});

it.each([
  ['services', 8443],
  ['pods', 8443],
  ['kube-vip', 6443],
])('a cluster changes from a virtual IP (%s) to local load balancers, and back', async (kind, port) => {
  const before = fileWith(`stacked-3+1@${kind}`);
  const sim = await running(before);
  const { watch, dead } = watchWorker(sim);
  await arrives(sim, fileWith('stacked-3+1@local'), watch);
  expect([[...serversIn(sim)], virtualIps(sim)]).toEqual([[LOCAL], []]);
  expect(fileOn(sim, 'cp-0', paths.haproxyConfig)).not.toContain('keelson');
  await arrives(sim, before, watch);
  expect([[...serversIn(sim)], listedOn(sim, 'worker-0'), [...dead]]).toEqual([[`${VIRTUAL}:${port}`], [], []]);
});

it('the plan of that change says that the virtual IP goes away, and sends no kubeconfig to the loopback', async () => {
  const sim = await running(fileWith('stacked-1+1@services'));
  const planned = await planOf(sim, fileWith('stacked-1+1@local').shape);
  const text = JSON.stringify('plan' in planned ? planned.plan.steps : planned);
  expect(text).toContain('stop keepalived.service: the virtual IP goes away');
  expect(text).toContain('Set their server to a control plane, such as https://10.77.0.20:6443');
});

it('dedicated load balancer machines stay listed during the change, and leave afterwards', async () => {
  const sim = await running(fileWith('stacked-3+1@hosts'));
  const local = fileWith('stacked-3+1@local');
  expect(await applyFile(sim, local)).toMatch(/^change.endpoint: .*Keep these machines in cluster.yaml/);
  const { nodes = expect.fail() } = local.shape;
  await arrives(sim, fileWith('stacked-3+1@local', { nodes: { ...nodes, balancers: 2 } }));
  expect(virtualIps(sim)).toEqual([]);
  await arrives(sim, local);
});

it('the virtual IP stays for a worker that is down, and while certSANs names it', async () => {
  const sim = await running(fileWith('stacked-1+1@services'));
  const kept = fileWith('stacked-1+1@local', { spec: { controlPlane: { apiServer: { certSANs: [VIRTUAL] } } } });
  sim.powerOff(WORKER);
  const stays = `The old virtual IP ${VIRTUAL} stays until all workers use the new endpoint.`;
  const { warnings } = await planFile(sim, fileWith('stacked-1+1@local'));
  expect(warnings).toContainEqual(expect.objectContaining({ host: WORKER, action: expect.stringContaining(stays) }));
  expect(await applyFile(sim, fileWith('stacked-1+1@local'))).toMatch(RegExp(`^host.unreachable: worker-0.*${stays}`));
  sim.powerOn(WORKER);
  await sim.clock.advance(60_000);
  await arrives(sim, kept);
  expect([[...serversIn(sim)], virtualIps(sim)]).toEqual([[LOCAL], [VIRTUAL]]);
  await arrives(sim, fileWith('stacked-1+1@local'));
  expect(virtualIps(sim)).toEqual([]);
});

it('one control plane without an endpoint gets local load balancers and two more control planes at once', async () => {
  const sim = await running(fileWith('stacked-1+1', { changed: ['no endpoint'] }));
  await arrives(sim, fileWith('stacked-3+1@local'));
  expect([[...serversIn(sim)], listedOn(sim, 'worker-0')]).toEqual([[LOCAL], ['cp-0', 'cp-1', 'cp-2']]);
});
