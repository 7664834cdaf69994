import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { API_SERVER_CERTIFICATE } from '../../../src/desired/node-certificates.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { endpointChanges } from '../../../src/plan/refusals/changes/endpoint-change.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { apply } from '../sim/apply.ts';
import { applyFile, clusterFile, NEW, OLD, serversIn, storeOf } from '../sim/tuned.ts';
import { newCluster, shapeOf } from '../sim/world.ts';
import { adopted, applyIn, planIn, subjectIn } from './adopting.ts';
import { editAsUsual, machineIn, restarted } from './by-hand.ts';
import { byHand, type Edited, editObject, editSpec, refusalsOf, rotateCa, statusOf } from './owner.ts';

const NAME = 'k8s.example.com';
const VIRTUAL = {
  endpoint: '10.77.0.100:8443',
  loadBalancer: { kind: 'haproxy-keepalived', virtualIP: '10.77.0.100' },
};

const setEndpoint = (fields: object) => (spec: Edited) =>
  Object.assign(spec, { controlPlane: { ...spec.controlPlane, ...fields } });
const byName = setEndpoint({ endpoint: NAME });
const addTwo = (spec: Edited) =>
  spec.hosts.push(...[1, 2].map((n) => ({ name: `cp-${n}`, address: `10.77.0.2${n}`, roles: ['control-plane'] })));
const withoutFirst = (spec: Edited) => [spec.hosts.shift(), Object.assign(spec.etcd, { allowEvenMembers: 'a test' })];

const kubeletPid = (sim: SimCluster) => unitOf(machineIn(sim, 'worker-0'), 'kubelet.service').pid;

async function adoptedAlone(version?: string): Promise<[SimCluster, string]> {
  const sim = await byHand('stacked-1+1', version);
  await editAsUsual(sim);
  const file = await adopted(sim);
  expect(await applyIn(sim, file)).toBe('done');
  await sim.clock.advance(20_000);
  return [sim, file];
}

describe('an adopted cluster without an endpoint', () => {
  it('gets one, and two more control planes, in one run; then its first machine may leave', async () => {
    const [sim, file] = await adoptedAlone();
    editSpec(file, (spec) => [byName(spec), addTwo(spec)]);
    expect(JSON.stringify(await planIn(sim, file))).toContain(`issue ${API_SERVER_CERTIFICATE} anew, for ${NAME} too`);
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversIn(sim)).toEqual(new Set([`${NAME}:6443`]));
    await sim.clock.advance(20_000);
    expect(await applyIn(sim, file)).toBe('nothing-to-do');
    expect(await statusOf(sim, file)).toMatchObject({ healthy: true, etcd: { quorum: { voters: 3 } } });
    editSpec(file, withoutFirst);
    expect(await refusalsOf(sim, file)).toEqual([]);
    expect(sim.violations).toEqual([]);
  });

  it('gets more control planes although etcd’s CA expires first, and only kubeadm’s ConfigMap has one of etcd’s SANs', async () => {
    const [sim, file] = await adoptedAlone();
    editObject(sim, 'ConfigMap', 'kubeadm-config', ({ data }) => {
      const config = parse(data.ClusterConfiguration);
      config.etcd.local.serverCertSANs = [machineIn(sim, 'cp-0').address];
      data.ClusterConfiguration = stringify(config);
    });
    const outliveCa = (spec: Edited) => Object.assign(spec, { pki: { ...spec.pki, leafValidity: '87600h' } });
    editSpec(file, (spec) => [byName(spec), addTwo(spec), outliveCa(spec)]);
    expect(await applyIn(sim, file)).toBe('done');
    await sim.clock.advance(20_000);
    expect(await statusOf(sim, file)).toMatchObject({ etcd: { quorum: { voters: 3, healthy: 3 } } });
  });

  it('is refused one that a kubelet would call through its proxy, or at which another machine answers', async () => {
    const [sim, file] = await adoptedAlone();
    editSpec(file, setEndpoint(VIRTUAL));
    const { signal } = new AbortController();
    const planning = makePlan(await subjectIn(sim, file), sim.process().ports, { kind: 'apply' }, signal);
    const { view } = await sim.clock.drive(planning);
    // The simulation has neither proxies nor strangers, so the facts are changed.
    const refusalsWith = (fact: 'node' | 'endpoint', change: object) => {
      const own: Edited = view.facts.hosts.get(hostId('cp-0'));
      const changed = { ...own, [fact]: { ...own[fact], value: { ...own[fact].value, ...change } } };
      const hosts = new Map([...view.facts.hosts, [hostId('cp-0'), changed]]);
      return endpointChanges({ ...view, facts: { ...view.facts, hosts } }, { kind: 'apply' }).map((one) => one.message);
    };
    expect(refusalsWith('node', { noProxy: new Map([['kubelet', '10.77.0.0/24']]) })).toEqual([]);
    expect(refusalsWith('node', { noProxy: new Map([['kubelet', '10.77.0.20']]) })).toEqual([
      'requests to 10.77.0.100 would go to an HTTP proxy, because NO_PROXY lacks it: kubelet on cp-0',
    ]);
    expect(refusalsWith('endpoint', { is: 'silent' })).toEqual([
      '10.77.0.100 is in use already: a machine outside this cluster answers there',
    ]);
  });

  it('keeps its clients as they are while a node cannot reach the endpoint', async () => {
    const [sim, file] = await adoptedAlone();
    const before = serversIn(sim);
    const undo = editSpec(file, byName);
    sim.part(hostId('worker-0'), hostId('cp-0'));
    expect(await applyIn(sim, file)).toMatch(/^endpoint\.no-api-server: .* as seen from worker-0/);
    expect(serversIn(sim)).toEqual(before);
    undo();
    expect(await refusalsOf(sim, file)).toEqual([]);
  });

  it('moves a worker that was down after its return, and refuses what would cut it off until then', async () => {
    const [sim, file] = await adoptedAlone();
    sim.powerOff(hostId('worker-0'));
    editSpec(file, (spec) => [byName(spec), addTwo(spec)]);
    expect(await applyIn(sim, file)).toBe('host.unreachable: worker-0 does not answer');
    sim.powerOn(hostId('worker-0'));
    await sim.clock.advance(60_000);
    expect(await refusalsOf(sim, file, rotateCa)).toContain(
      'change.endpoint: not all nodes have moved to the new endpoint yet',
    );
    const undo = editSpec(file, withoutFirst);
    expect(await refusalsOf(sim, file)).toContainEqual(expect.stringMatching(/^change.endpoint: .* address of cp-0/));
    undo();
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversIn(sim)).toEqual(new Set([`${NAME}:6443`]));
    expect(await refusalsOf(sim, file, rotateCa)).toEqual([]);
  });

  it('gets it again when a restore brings the old ConfigMaps back, after its first machine has left', async () => {
    const [sim, file] = await adoptedAlone();
    const names = ['cluster-info', 'kube-proxy', 'kubeadm-config'];
    const old = storeOf(sim)
      .all('ConfigMap')
      .filter(({ metadata }) => names.includes(metadata.name));
    editSpec(file, (spec) => [byName(spec), addTwo(spec)]);
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, withoutFirst);
    expect(await applyIn(sim, file)).toBe('done');
    for (const { metadata, data } of old)
      editObject(sim, 'ConfigMap', metadata.name, (map) => Object.assign(map, { data }));
    editObject(sim, 'ConfigMap', 'kubeadm-config', ({ data }) => {
      data.ClusterConfiguration += 'controlPlaneEndpoint: 10.77.0.20:6443\n';
    });
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversIn(sim, 'cp-1')).toEqual(new Set([`${NAME}:6443`]));
  });

  it('replaces the address of a dead control plane, also on a worker that returns later', async () => {
    const [sim, file] = await adoptedAlone();
    editSpec(file, (spec) => [setEndpoint({ endpoint: '10.77.0.20:6443' })(spec), addTwo(spec)]);
    expect(await applyIn(sim, file)).toBe('done');
    sim.destroy(hostId('cp-0'));
    sim.powerOff(hostId('worker-0'));
    for (const _ of [1, 2, 3]) await restarted(sim);
    editSpec(file, (spec) => [byName(spec), withoutFirst(spec)]);
    expect(await applyIn(sim, file)).toBe('host.unreachable: worker-0 does not answer');
    sim.powerOn(hostId('worker-0'));
    await sim.clock.advance(60_000);
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversIn(sim, 'cp-1')).toEqual(new Set([`${NAME}:6443`]));
  });

  it('gets none during an upgrade, but afterwards, and then a second one', async () => {
    const [sim, file] = await adoptedAlone(OLD);
    editSpec(file, byName);
    const undo = editSpec(file, (spec) => Object.assign(spec, { kubernetesVersion: NEW }));
    expect(await refusalsOf(sim, file)).toContain(
      'change.endpoint: a cluster cannot get an endpoint during an upgrade',
    );
    undo();
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, setEndpoint({ endpoint: 'other.example.com' }));
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversIn(sim)).toEqual(new Set(['other.example.com:6443']));
  });

  it('gets it by the same command after keelson was killed at any call', async () => {
    let killed = 0;
    for (let at = 1; ; at += 13) {
      const [sim, file] = await adoptedAlone();
      const pid = kubeletPid(sim);
      editSpec(file, byName);
      const cut = sim.process({ cuts: [{ at, form: at % 2 === 0 ? 'reply-lost' : 'not-run' }] });
      const subject = await subjectIn(sim, file);
      if ((await sim.clock.drive(apply(cut, shapeOf('1', 'preinstalled'), { subject }))).is !== 'died') break;
      killed += 1;
      expect(await applyIn(sim, file), `call ${at}`).toMatch(/^(?:done|nothing-to-do)$/);
      expect([serversIn(sim), kubeletPid(sim) === pid], `call ${at}`).toEqual([new Set([`${NAME}:6443`]), false]);
      expect(sim.violations).toEqual([]);
    }
    expect(killed).toBeGreaterThan(10);
  });
});

it.each([
  ['haproxy and keepalived', VIRTUAL],
  ['kube-vip', { endpoint: '10.77.0.100:6443', loadBalancer: { kind: 'kube-vip', virtualIP: '10.77.0.100' } }],
])('keelson’s own cluster of one control plane gets %s, and two more', async (_, controlPlane) => {
  const alone = clusterFile(NEW, { source: 'packages', spec: { controlPlane: { endpoint: '10.77.0.20:6443' } } });
  const sim = newCluster(alone.shape, 1);
  expect(await applyFile(sim, alone)).toBe('done');
  const three = clusterFile(NEW, { text: 'stacked-3+1', source: 'packages', spec: { controlPlane } });
  expect(await applyFile(sim, three)).toBe('done');
  expect(serversIn(sim)).toEqual(new Set([controlPlane.endpoint]));
  expect(await applyFile(sim, three)).toBe('nothing-to-do');
  expect(sim.violations).toEqual([]);
});
