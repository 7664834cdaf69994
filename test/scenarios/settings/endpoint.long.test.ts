import { expect, it } from 'vitest';
import type { Fields } from '../../../src/model/fields.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { outlineOf } from '../../../src/testing/sim/outline.ts';
import { editObject } from '../adoption/owner.ts';
import { liveAsTold } from '../life/play.ts';
import { apply } from '../sim/apply.ts';
import { applyFile, type ClusterFile, clusterFile, fileOn, NEW, planFile, serversIn, storeOf } from '../sim/tuned.ts';
import { newCluster, shapeOf } from '../sim/world.ts';

const [FIRST, SECOND, THIRD] = ['10.77.0.100', '10.77.0.101', '10.77.0.102'];
const NAME = 'k8s.example.com';
const SMALL = 'stacked-1+1@services';
const WORKER = hostId('worker-0');

const fileWith = (text: string, controlPlane: Fields = {}) =>
  clusterFile(NEW, { text, source: 'packages', spec: { controlPlane } });
const at = (virtualIP: string, endpoint = `${virtualIP}:8443`) => ({ endpoint, loadBalancer: { virtualIP } });
const virtualIps = (sim: SimCluster) => [
  ...new Set([...sim.machines.values()].flatMap((one) => outlineOf(one).virtualIps)),
];

async function running(file: ClusterFile): Promise<SimCluster> {
  const sim = newCluster(file.shape, 1);
  expect(await applyFile(sim, file)).toBe('done');
  return sim;
}

/** Applies the file, and expects that only its endpoint is left. No client may name a dead address on the way. */
async function arrives(sim: SimCluster, file: ClusterFile): Promise<void> {
  const { endpoint, loadBalancer } = file.subject.config.spec.controlPlane ?? {};
  const dead = new Set<string>();
  const watch = () => {
    for (const server of serversIn(sim))
      if (
        !virtualIps(sim)
          .concat(NAME)
          .includes(server?.split(':')[0] ?? '')
      )
        dead.add(`${server}`);
  };
  expect(await applyFile(sim, file, watch)).toMatch(/^(?:done|nothing-to-do)$/);
  expect([[...serversIn(sim)], virtualIps(sim), [...dead]]).toEqual([[endpoint], [loadBalancer?.virtualIP], []]);
  expect([await applyFile(sim, file), sim.violations]).toEqual(['nothing-to-do', []]);
}

it.each([
  ['stacked-3+1@services', 8443],
  ['stacked-3+1@kube-vip', 6443],
  ['stacked-1+1@pods', 8443],
  ['external-1+1+1@hosts', 6443],
])('%s gets another virtual IP', async (text, port) => {
  await arrives(await running(fileWith(text)), fileWith(text, at(SECOND, `${SECOND}:${port}`)));
});

it('a virtual IP gets a DNS name, and then stays until the name has left it', async () => {
  const sim = await running(fileWith(SMALL));
  sim.kube.dnsRecords.set(NAME, FIRST);
  await arrives(sim, fileWith(SMALL, at(FIRST, `${NAME}:8443`)));
  const moved = fileWith(SMALL, at(SECOND, `${NAME}:8443`));
  expect(await applyFile(sim, moved)).toContain(`${NAME} still resolves to the old virtual IP ${FIRST}`);
  expect(virtualIps(sim)).toEqual([FIRST, SECOND]);
  sim.kube.dnsRecords.set(NAME, SECOND);
  await arrives(sim, moved);
});

it('the old address and port stay for a worker that is down, also through a further change', async () => {
  const sim = await running(fileWith(SMALL));
  const ports = () => fileOn(sim, 'cp-0', '/etc/haproxy/haproxy.cfg').match(/(?<=bind 0.0.0.0:)\d+/g);
  const last = fileWith(SMALL, at(THIRD, `${THIRD}:9443`));
  sim.powerOff(WORKER);
  for (const file of [fileWith(SMALL, at(SECOND)), last])
    expect(await applyFile(sim, file)).toMatch(/^host.unreachable: worker-0/);
  expect([virtualIps(sim), ports()]).toEqual([
    [FIRST, SECOND, THIRD],
    ['9443', '8443'],
  ]);
  sim.powerOn(WORKER);
  await sim.clock.advance(60_000);
  await arrives(sim, last);
  expect(ports()).toEqual(['9443']);
});

it('kube-proxy moves on the nodes that are up while a worker is down, and restarts only once', async () => {
  const text = 'stacked-1+2@services';
  const sim = await running(fileWith(text));
  const servers = () => ['cp-0', 'worker-1'].map((on) => sim.kube.networkPods.proxyServer(storeOf(sim), hostId(on)));
  const moved = fileWith(text, at(SECOND));
  sim.powerOff(WORKER);
  expect(await applyFile(sim, moved)).toMatch(/^host.unreachable: worker-0/);
  expect(servers()).toEqual([`${SECOND}:8443`, `${SECOND}:8443`]);
  expect((await planFile(sim, moved)).lines).toEqual([]);
  sim.powerOn(WORKER);
  await sim.clock.advance(60_000);
  await arrives(sim, moved);
});

it('the old address stays while certSANs or a workload names it', async () => {
  const sim = await running(fileWith(SMALL));
  const kept = fileWith(SMALL, { ...at(SECOND), apiServer: { certSANs: [FIRST] } });
  expect([await applyFile(sim, kept), await applyFile(sim, kept)]).toEqual(['done', 'nothing-to-do']);
  const point = (value: string) =>
    editObject(sim, 'Deployment', 'coredns', ({ spec }) => {
      const env = [
        { name: 'KUBERNETES_SERVICE_HOST', value },
        { name: 'KUBERNETES_SERVICE_PORT', value: '8443' },
      ];
      spec.template = { spec: { hostNetwork: true, containers: [{ name: 'own', env }] } };
    });
  point(FIRST);
  const moved = fileWith(SMALL, at(SECOND));
  expect(await applyFile(sim, moved)).toContain('the old endpoint is still named in Deployment kube-system/coredns');
  expect(virtualIps(sim)).toEqual([FIRST, SECOND]);
  point(SECOND);
  await arrives(sim, moved);
});

it('the old virtual IP stays while a name in certSANs resolves to it', async () => {
  const sim = await running(fileWith(SMALL));
  sim.kube.dnsRecords.set(NAME, FIRST);
  await arrives(sim, fileWith(SMALL, at(FIRST, `${NAME}:8443`)));
  const moved = fileWith(SMALL, { ...at(SECOND), apiServer: { certSANs: [NAME] } });
  for (const _ of [1, 2])
    expect(await applyFile(sim, moved)).toContain(`${NAME} still resolves to the old virtual IP ${FIRST}`);
  expect(virtualIps(sim)).toEqual([FIRST, SECOND]);
  sim.kube.dnsRecords.set(NAME, SECOND);
  await arrives(sim, moved);
});

it('a load balancer that is already gone is replaced', async () => {
  const sim = await running(fileWith('stacked-1+1'));
  sim.kube.deadBalancers.add(FIRST);
  await sim.clock.advance(600_000);
  const moved = fileWith('stacked-1+1', { endpoint: `${NAME}:443` });
  expect([await applyFile(sim, moved), await applyFile(sim, moved)]).toEqual(['done', 'nothing-to-do']);
  expect([[...serversIn(sim)], sim.violations]).toEqual([[`${NAME}:443`], []]);
});

it('a killed change is continued, or taken back', async () => {
  let [from, to] = [fileWith(SMALL), fileWith(SMALL, at(SECOND))];
  const sim = await running(from);
  let killed = 0;
  for (let call = 30; ; call += 47) {
    const cut = sim.process({ cuts: [{ at: call, form: 'reply-lost' }] });
    if ((await sim.clock.drive(apply(cut, to.shape, { subject: to.subject }))).is !== 'died') break;
    killed += 1;
    if (killed % 2 === 0) [from, to] = [to, from];
    await arrives(sim, from);
  }
  expect(killed).toBeGreaterThan(5);
});

it('a backup from before the change is restored, in the middle of a rotation', async () => {
  const calm = { cuts: [], events: [] };
  const { events, violations } = await liveAsTold({ seed: 1, shape: shapeOf(SMALL, 'preinstalled') }, [
    { is: 'edit', edit: { changes: 'the address of the endpoint' } },
    { is: 'apply', ...calm },
    { is: 'run', intent: { kind: 'rotate', keys: ['kubernetes-ca'] }, ...calm },
    { is: 'restore', ...calm },
  ]);
  expect([events.length, violations]).toEqual([4, []]);
});
