import { describe, expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import { networkOf } from '../../../src/desired/network.ts';
import { noFiles } from '../../../src/desired/operator-files.ts';
import { CLUSTER_INFO } from '../../../src/facts/kube-trust.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { operatorOf } from '../keys/operator.ts';
import { describeApplied } from '../sim/apply.ts';
import { applyUntil, become } from '../sim/changing.ts';
import { applied, asked, byHand } from '../sim/having.ts';
import { withOtherNetwork } from '../sim/other-network.ts';
import { serversIn, storeOf } from '../sim/tuned.ts';
import { present } from '../sim/versions.ts';
import { type ConfigChange, configOf, policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// A restore brings back the network settings that the cluster had at the time of the backup.

const [ALL, ENDPOINT] = ['the network of all machines', 'the address of the endpoint'] as const;

/** Backs a cluster up, and then applies the changes. */
async function changedSinceBackup(
  text: string,
  changes: readonly ConfigChange[],
  before: readonly ConfigChange[] = [],
) {
  const own = await operatorOf(text, { changed: before });
  const { sim } = own;
  const backup = await own.backUp();
  const shape: Shape = { ...own.shape, changed: [...before, ...changes] };
  if (changes.includes(ALL)) for (const id of sim.machines.keys()) sim.powerOff(id, 5_000);
  become(sim, shape);
  await sim.clock.advance(30_000);
  expect(await own.apply(shape)).toBe('done');
  /** Returns the machines that are up, and on which DNS lookups fail. */
  const withoutDns = () =>
    [...sim.machines.values()].flatMap((one) => (one.up && !sim.kube.servicesOn(one).dns ? one.id : []));
  expect(withoutDns()).toEqual([]);
  // No simulated machine shows a virtual IP on its interface.
  const errors = async () => (await own.errors(shape)).filter((one) => !one.startsWith('status.virtual-ip'));
  return { ...own, backup, shape, withoutDns, errors };
}

it.each<[string, ConfigChange[], ConfigChange[], string]>([
  ['stacked-3+1@services', [ALL], [], '10.77.1.100:8443'],
  ['stacked-3+1@services', [ENDPOINT, 'the address of worker-0'], [], '10.77.0.101:8443'],
  ['stacked-1+1', [ALL], ['no endpoint'], '10.77.1.20:6443'],
])('%s works after the restore of a backup from before a change of %j', async (text, changes, before, endpoint) => {
  const { sim, shape, backup, withoutDns, ...own } = await changedSinceBackup(text, changes, before);
  expect(await own.restore(backup, shape)).toBe('done');
  expect([withoutDns(), await own.errors(), sim.etcd.serving().length]).toEqual([[], [], shape.members]);
  expect([...serversIn(sim)].filter(Boolean)).toEqual([endpoint]);
  expect([await own.apply(shape), sim.violations]).toEqual(['nothing-to-do', []]);
});

it('a correction that is killed after kubeadm’s ConfigMaps have the endpoint goes on', async () => {
  const { sim, shape, backup, withoutDns, ...own } = await changedSinceBackup('stacked-1+1@services', [ALL]);
  expect((await sim.clock.drive(backup.run(sim.process(), shape, policy), 3_600_000)).is).toBe('done');
  const isPublished = () => JSON.stringify(present(sim)?.find(CLUSTER_INFO)?.data ?? '').includes('10.77.1.100');
  expect([await applyUntil(sim, shape, isPublished), withoutDns()]).toEqual([true, ['cp-0', 'worker-0']]);
  expect([await own.apply(shape), withoutDns(), await own.apply(shape)]).toEqual(['done', [], 'nothing-to-do']);
});

it('DNS works after a restore that brings back a dead endpoint, while a control plane is down', async () => {
  const { sim, shape, backup, withoutDns, ...own } = await changedSinceBackup('stacked-3+1@services', [ENDPOINT]);
  sim.destroy(hostId('cp-1'));
  await own.missed();
  expect(await own.restore(backup, shape, ['cp-1'])).toMatch(/^host\.unreachable: .*Remove cp-1 from cluster.yaml/);
  expect([withoutDns(), [...serversIn(sim)], sim.violations]).toEqual([[], ['10.77.0.101:8443'], []]);
  const fewer = { ...shape, ...shapeOf('stacked-3+1-cp-1@services', 'preinstalled'), changed: [ENDPOINT] };
  await own.missed();
  expect([await own.apply(fewer), await own.apply(fewer)]).toEqual(['done', 'nothing-to-do']);
});

it('the endpoint is corrected before a pending upgrade', async () => {
  const own = await operatorOf('stacked-1+1@services', { source: 'packages', version: 'v1.36.2' });
  const backup = await own.backUp();
  const moved: Shape = { ...own.shape, changed: [ENDPOINT] };
  const shape = { ...moved, version: 'v1.36.3' };
  expect(await own.apply(moved)).toBe('done');
  expect([await own.restore(backup, shape), [...serversIn(own.sim)]]).toEqual(['done', ['10.77.0.101:8443']]);
  // A restore upgrades no worker.
  expect([await own.apply(shape), await own.apply(shape)]).toEqual(['done', 'nothing-to-do']);
});

/** Plans the restore of a backup of that time, and returns its warnings about the pod network. */
async function networkWarnings(sim: SimCluster, subject: Subject, createdAt: string) {
  const clusterUid = sim.vault.identity?.clusterUid ?? '';
  const file = { file: '/a.backup', sha256: '', bytes: 1, revision: '1', etcdVersion: '3.6.8' };
  const backup = { ...file, cluster: subject.config.metadata.name, clusterUid, createdAt };
  const intent = { kind: 'restore', backup, destroyed: [] } as const;
  const { signal } = new AbortController();
  const { result } = await sim.clock.drive(makePlan(subject, sim.process().ports, intent, signal, policy));
  expect(result.ok).toBe(true);
  return result.warnings.flatMap(({ code, message }) => (code === 'restore.network' ? message : []));
}

it('a restore without an API server does not warn of a pod network that was never replaced', async () => {
  const { sim, shape } = await operatorOf('stacked-1+1');
  sim.wipe(hostId('cp-0'), '/var/lib/etcd');
  await sim.clock.advance(60_000);
  expect(await networkWarnings(sim, subjectOf(shape), sim.clock.now().toISOString())).toEqual([]);
});

describe('a backup from before the replacement of flannel', () => {
  async function replaced() {
    const own = await operatorOf('stacked-1+1');
    const { sim, shape } = own;
    const [backup, subject] = [await own.backUp(), withOtherNetwork(shape)];
    expect(await applied(sim, shape, subject, { request: { remove: ['flannel'] } })).toBe('done');
    for (const machine of sim.machines.values()) machine.putFile('/etc/cni/net.d/05-other.conflist', '{}', '644', 0);
    const restore = async () => {
      const running = backup.run(sim.process(), shape, policy, [], { subject, reopen: () => sim.process() });
      return describeApplied(await sim.clock.drive(running, 3_600_000));
    };
    const agents = () =>
      storeOf(sim)
        .all('DaemonSet')
        .map(({ metadata }) => metadata.name);
    return { sim, shape, subject, restore, agents };
  }

  it('is announced, unless the new network is older than the backup', async () => {
    const { sim, shape, subject } = await replaced();
    const agent = storeOf(sim)
      .all('DaemonSet')
      .find(({ metadata }) => metadata.name === 'agent');
    if (agent === undefined) throw new Error('the new network has no DaemonSet');
    const creationTimestamp = '2026-01-01T00:10:00Z';
    storeOf(sim).put({ ...agent, metadata: { ...agent.metadata, creationTimestamp } }, 'the server');
    const warnings = (createdAt: string) => networkWarnings(sim, subject, createdAt);
    const announced = [expect.stringContaining('keelson then replaces it again, and all pods restart')];
    expect(await warnings('2026-01-01T00:09:59.000Z')).toEqual(announced);
    expect(await warnings('2026-01-01T00:10:00.500Z')).toEqual([]);
    byHand(sim, ...networkOf(configOf(shape), subject.software, noFiles).map(({ object }) => object));
    expect(await warnings('2026-01-01T00:10:00.500Z')).toEqual([expect.stringContaining('finishes the replacement')]);
    // The vault shows the age of the network while no API server answers.
    sim.wipe(hostId('cp-0'), '/var/lib/etcd');
    await sim.clock.advance(60_000);
    const inventory = sim.vault.inventory ?? expect.fail();
    const [before, after] = [-1, 1].map((ms) => new Date(Date.parse(inventory.appliedAt) + ms).toISOString());
    expect([await warnings(before ?? ''), await warnings(after ?? '')]).toEqual([announced, []]);
    // The plan after the replacement has not run.
    sim.vault.inventory = { ...inventory, configDigest: configDigest(configOf(shape)) };
    expect(await warnings(after ?? '')).toEqual(announced);
  });

  it('is restored without flannel', async () => {
    const { sim, shape, subject, restore, agents } = await replaced();
    expect([await restore(), agents()]).toEqual(['done', ['kube-proxy', 'agent']]);
    expect([await applied(sim, shape, subject), sim.violations]).toEqual(['nothing-to-do', []]);
  });

  it('makes status fail for as long as flannel runs beside the new network', async () => {
    const { sim, shape, subject, agents } = await replaced();
    byHand(sim, ...networkOf(configOf(shape), subject.software, noFiles).map(({ object }) => object));
    const { healthy, findings } = await asked(sim, subject, readStatus);
    expect([healthy, findings[0]?.action]).toEqual([
      false,
      expect.stringMatching(/^Run keelson apply --remove flannel/),
    ]);
    expect(await applied(sim, shape, subject, { request: { remove: ['flannel'] } })).toBe('done');
    expect([agents(), (await asked(sim, subject, readStatus)).healthy]).toEqual([['kube-proxy', 'agent'], true]);
  });
});
