import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { DIGEST } from '../../../src/facts/kube-releases.ts';
import { hostId } from '../../../src/model/ids.ts';
import { apply as applyTo } from '../../../src/operations/apply.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { FLANNEL_DAEMON_SET } from '../../../src/render/flannel.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, byHand } from '../sim/having.ts';
import { podWebhook, withOtherNetwork } from '../sim/other-network.ts';
import { targetIn } from '../sim/target.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

// Tests the replacement of one pod network by another. The simulation has no helm, so the new network comes from manifests.

const shape = shapeOf('stacked-1+1', 'preinstalled');
const [flannel, other] = [subjectOf(shape), withOtherNetwork(shape)];
const FILE = '/etc/cni/net.d/10-flannel.conflist';
const WORKER = hostId('worker-0');

const names = (sim: SimCluster, kind: string) =>
  sim.kube
    .stores()[0]
    ?.all(kind)
    .map(({ metadata }) => metadata.name);
const withFile = (sim: SimCluster) => [...sim.machines.values()].filter(({ files }) => files.has(FILE)).length;
const replace = (sim: SimCluster, to: Subject, ...remove: string[]) => applied(sim, shape, to, { request: { remove } });

async function onFlannel(): Promise<SimCluster> {
  const sim = await runningCluster(shape, 1);
  for (const machine of sim.machines.values()) machine.putFile(FILE, '{}', '644', 0);
  return sim;
}

/** Kills keelson at the first call at which `isMoment` holds. */
async function killed(sim: SimCluster, isMoment: () => boolean): Promise<void> {
  sim.reconfigure(other.config);
  const process = sim.process({ onCall: () => isMoment() && sim.killOperators() });
  const running = apply(process, shape, { subject: other, request: { remove: ['flannel'] } });
  expect(await sim.clock.drive(running, 3_600_000)).toEqual({ is: 'died' });
  await sim.clock.advance(30_000);
}

it('needs the old network’s name, states the outage, backs up first, and tests pods on every node', async () => {
  const sim = await onFlannel();
  const shown = await planOf(sim, shape, undefined, other);
  const steps = 'plan' in shown ? shown.plan.steps : [];
  expect(steps.filter(({ risk }) => risk === 'destructive').map(({ title }) => title)).toEqual([
    'remove the pod network flannel',
    'take cp-0 off the old pod network',
    'take worker-0 off the old pod network',
  ]);
  expect(steps.map(({ effect }) => effect).join()).toContain('The pod network is down on all nodes');
  for (const remove of [[], ['cilium']])
    expect(await replace(sim, other, ...remove)).toMatch(/^leave\.unnamed: .* flannel/);
  expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });

  const seen: unknown[] = [];
  const process = sim.process();
  const target = targetIn(process, other, {
    saveBeforeUpgrade: async () => {
      seen.push(withFile(sim));
      return null;
    },
    testAfterRun: async (_, { changed }) => void seen.push(changed),
  });
  const asks = { confirm: async () => true, network: async (name: string) => name === 'flannel' };
  await sim.clock.drive(applyTo(target, asks).finally(process.exit));
  expect(seen).toEqual([2, ['cp-0', 'worker-0']]);
  expect([names(sim, 'DaemonSet'), withFile(sim)]).toEqual([['kube-proxy', 'agent'], 0]);
  expect(names(sim, 'Namespace')).not.toContain('kube-flannel');
  expect(await replace(sim, other)).toBe('nothing-to-do');
  expect(sim.check()).toEqual([]);
});

const moments: Record<string, (sim: SimCluster) => boolean> = {
  'the vault has the record': (sim) => sim.vault.inventory?.settings?.cni !== 'flannel',
  'flannel is partly deleted': (sim) => !names(sim, 'DaemonSet')?.includes('kube-flannel-ds'),
  'a machine is cleared': (sim) => withFile(sim) < 2,
  'the new network is applied': (sim) => names(sim, 'DaemonSet')?.includes('agent') === true,
  'flannel’s namespace is deleted': (sim) => !names(sim, 'Namespace')?.includes('kube-flannel'),
};

it.each(Object.entries(moments))('goes on, or turns back, after a kill when %s', async (_, isMoment) => {
  for (const [to, old, runs] of [
    [other, 'flannel', 'agent'],
    [flannel, 'manifest', 'kube-flannel-ds'],
  ] as const) {
    const sim = await onFlannel();
    await killed(sim, () => isMoment(sim));
    expect(await replace(sim, to, old)).toBe('done');
    expect(names(sim, 'DaemonSet')).toContain(runs);
    if (to === other) expect([names(sim, 'DaemonSet')?.length, withFile(sim)]).toEqual([2, 0]);
    expect(await replace(sim, to)).toBe('nothing-to-do');
    expect(sim.check()).toEqual([]);
  }
});

it('goes on without a worker that is lost meanwhile, and ends when it is back', async () => {
  const sim = await onFlannel();
  await killed(sim, () => !names(sim, 'DaemonSet')?.includes('kube-flannel-ds'));
  sim.powerOff(WORKER);
  expect(await replace(sim, other, 'flannel')).toMatch(/^host\.unreachable/);
  expect([names(sim, 'DaemonSet'), withFile(sim)]).toEqual([['kube-proxy', 'agent'], 1]);
  sim.powerOn(WORKER);
  await sim.clock.advance(60_000);
  expect(await replace(sim, other, 'flannel')).toBe('done');
  expect([withFile(sim), await replace(sim, other)]).toEqual([0, 'nothing-to-do']);
});

const worker = (sim: SimCluster) => sim.machines.get(WORKER);

it.each<[string, (sim: SimCluster) => unknown, RegExp, Subject?]>([
  ['a worker is down', (sim) => sim.powerOff(WORKER), /^change\.setting: .*but worker-0 does not answer/],
  [
    'a worker leaves',
    () => {},
    /machines join or leave/,
    withOtherNetwork(shapeOf('stacked-1+1-worker-0', 'preinstalled')),
  ],
  [
    'a node has another CNI file',
    (sim) => worker(sim)?.putFile('/etc/cni/net.d/87-podman.conflist', '', '644', 0),
    /worker-0 has .*87-podman/,
  ],
  [
    'an image cannot be pulled',
    (sim) => Object.assign(worker(sim) ?? {}, { registry: false }),
    /cannot pull .*example\.com\/agent:1/,
  ],
  [
    'a webhook must admit the new pods',
    (sim) => byHand(sim, podWebhook()),
    /policy\.example\.com .* Pod kube-system\/agent/,
  ],
])('stops nothing if %s', async (_, arrange, error, to = other) => {
  const sim = await onFlannel();
  arrange(sim);
  expect(await replace(sim, to, 'flannel')).toMatch(error);
  expect([sim.vault.inventory?.settings?.cni, withFile(sim)]).toEqual(['flannel', 2]);
  expect(names(sim, 'DaemonSet')).toContain('kube-flannel-ds');
});

it('passes a webhook that leaves out the new network’s namespace', async () => {
  const sim = await onFlannel();
  const matchExpressions = [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system'] }];
  byHand(sim, podWebhook({ namespaceSelector: { matchExpressions } }));
  expect(await replace(sim, other, 'flannel')).toBe('done');
});

it('is no part of a rotation', async () => {
  const sim = await onFlannel();
  expect(await applied(sim, shape, other, { intent: { kind: 'rotate' } })).toMatch(/only keelson apply replaces it/);
});

it.each(['is replaced', 'has come back with a restore'])(
  'uninstalls a chart that %s, and keeps what may hold data',
  async (how) => {
    const sim = await runningCluster(shape, 1);
    const { inventory } = sim.vault;
    if (inventory?.settings === undefined) throw new Error('the vault has no settings');
    const process = sim.process();
    const settings = { ...inventory.settings, cni: 'chart with the release kube-system/cilium' };
    if (how === 'is replaced') await sim.clock.drive(process.ports.vault.saveInventory({ ...inventory, settings }));
    else sim.kube.stores()[0]?.remove(FLANNEL_DAEMON_SET);
    process.exit();
    const annotations = { 'meta.helm.sh/release-name': 'cilium', 'meta.helm.sh/release-namespace': 'kube-system' };
    const agent = { name: 'cilium', namespace: 'kube-system', labels: { 'k8s-app': 'cilium' }, annotations };
    const objects = [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'cilium-secrets' } },
      { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: agent },
    ];
    const manifest = objects.map((object) => JSON.stringify(object)).join('\n---\n');
    const labels = {
      owner: 'helm',
      name: 'cilium',
      version: '1',
      status: 'deployed',
      [DIGEST]: 'of-the-chart',
      'keelson.dev/revision': '1',
    };
    const data = { release: btoa(gzipSync(JSON.stringify({ manifest })).toString('base64')) };
    const metadata = { name: 'sh.helm.release.v1.cilium.v1', namespace: 'kube-system', labels };
    byHand(sim, ...objects, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    expect(await replace(sim, flannel, 'cilium')).toBe('done');
    expect([...(names(sim, 'DaemonSet') ?? []), ...(names(sim, 'Secret') ?? [])].join()).not.toContain('cilium');
    expect(names(sim, 'Namespace')).toContain('cilium-secrets');
  },
);
