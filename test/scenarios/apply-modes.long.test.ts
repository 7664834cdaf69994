import { expect, it } from 'vitest';
import { hostId } from '../../src/model/ids.ts';
import { makePlan, type Subject } from '../../src/operations/run/run.ts';
import { standardPolicy } from '../../src/plan/policy.ts';
import { candidatesWithout } from '../../src/plan/workflows/apply/minority.ts';
import { modeOf } from '../../src/plan/workflows/apply/modes.ts';
import { workflowOf } from '../../src/plan/workflows/index.ts';
import { downMinority } from '../../src/state/minority.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { adopted, subjectIn } from './adoption/adopting.ts';
import { type Installer, madeBy } from './adoption/installers.ts';
import { age } from './sim/ageing.ts';
import { apply } from './sim/apply.ts';
import { become } from './sim/changing.ts';
import { spoil } from './sim/drift.ts';
import { runningCluster } from './sim/founded.ts';
import { having } from './sim/having.ts';
import { withOtherNetwork } from './sim/other-network.ts';
import { storeOf } from './sim/tuned.ts';
import { type ConfigChange, newCluster, type Shape, shapeOf, subjectOf } from './sim/world.ts';

// The goldens hold each step that a mode lists, needed or not, and the steps that it waits for. `vitest -u` records them again.

type Case = () => Promise<[SimCluster, Subject]>;
type Event = (sim: SimCluster) => unknown;

const [OLD, NEW] = ['v1.35.4', 'v1.36.3'];
const GIB = 2 ** 30;
const TOPOLOGIES = ['3', 'stacked-1+1', 'stacked-3+1@services', 'external-3+2+1@kube-vip'];
const [, ...KUBERNETES] = TOPOLOGIES;
const EVERYTHING: Partial<Shape> = {
  hardened: true,
  patched: true,
  encryption: ['secrets'],
  changed: ['backups by the machines', 'renewal and maintenance by the machines', 'monitoring and add-ons'],
};

/** The simulation's bundle has no load balancer, so a cluster with one gets packages. */
const at = (text: string, more: Partial<Shape> = {}): Shape => ({
  ...shapeOf(text, text.includes('@') ? 'packages' : 'bundle'),
  ...more,
});
const each = (texts: readonly string[], title: string, make: (text: string) => Case) =>
  Object.fromEntries(texts.map((text) => [`${text}: ${title}`, make(text)]));

const fresh =
  (shape: Shape): Case =>
  async () => [newCluster(shape, 1), subjectOf(shape)];

const running =
  (shape: Shape, wanted: Subject = subjectOf(shape), event?: Event): Case =>
  async () => {
    const sim = await runningCluster(shape, 1);
    await event?.(sim);
    sim.reconfigure(wanted.config, wanted.software);
    await sim.clock.advance(60_000);
    return [sim, wanted];
  };

const edited = (from: string, to: string, event?: Event) => running(at(from), subjectOf(at(to)), event);
const changed = (text: string, change: ConfigChange, event?: Event) =>
  running(at(text), subjectOf(at(text, { changed: [change] })), event);
const upgraded = (text: string, event?: Event, more: Partial<Shape> = {}) =>
  running(at(text, { ...more, version: OLD }), subjectOf(at(text, { ...more, version: NEW })), event);

const installedBy =
  (installer: Installer, text: string): Case =>
  async () => {
    const sim = await madeBy(installer, text);
    return [sim, await subjectIn(sim, await adopted(sim))];
  };

const off =
  (name: string): Event =>
  (sim) =>
    sim.powerOff(hostId(name));
const wiped =
  (name: string): Event =>
  (sim) => {
    sim.powerOff(hostId(name));
    sim.wipe(hostId(name), '/var/lib/etcd');
    sim.powerOn(hostId(name));
  };
const expired: Event = (sim) => age(sim, 366);
const allRebooted: Event = (sim) => [...sim.machines.keys()].map((id) => sim.powerOff(id, 5_000));
const withoutApiServers: Event = (sim) =>
  ['cp-0', 'cp-1', 'cp-2'].map((name) => spoil(sim, hostId(name), 'remove kube-apiserver manifest'));
const etcdFull: Event = (sim) => {
  sim.etcd.space.grow(sim.etcd.serving(), 2 * GIB, 2 * GIB);
  sim.etcd.space.liveBytes = 2 * GIB;
  expect(sim.etcd.space.isFull()).toBe(true);
};
const endpointRestored: Event = async (sim) => {
  await sim.clock.advance(30_000);
  const store = storeOf(sim);
  for (const map of store.all('ConfigMap'))
    store.put(JSON.parse(JSON.stringify(map).replaceAll('10.77.0.100', '10.77.0.101')), 'kubectl');
};
const workerHeld: Event = (sim) => {
  const shape = at('stacked-1+1', { version: NEW });
  become(sim, shape);
  return sim.clock.drive(apply(sim.process(), shape, { intent: { kind: 'apply', held: [hostId('worker-0')] } }));
};

function withHigherQuota(shape: Shape): Subject {
  return having(shape, { etcd: { ...subjectOf(shape).config.spec.etcd, quotaBackendBytes: 4 * GIB } });
}

const goldens: Record<string, Record<string, Case>> = {
  'renew-cas': {
    'stacked-1+1: the CAs have expired': running(at('stacked-1+1'), undefined, (sim) => age(sim, 3700)),
  },
  'convert-layout': {
    'stacked-3+1: KubeKey': installedBy('KubeKey', 'stacked-3+1'),
    'external-3+2+1: Kubespray': installedBy('Kubespray', 'external-3+2+1'),
  },
  'change-addresses': {
    ...each(TOPOLOGIES, 'another network', (text) => changed(text, 'the network of all machines', allRebooted)),
    'stacked-3+1@services: cp-0 moves': changed('stacked-3+1@services', 'the address of cp-0'),
  },
  'repair-etcd-certificates': each(TOPOLOGIES, 'expired before an upgrade', (text) => upgraded(text, expired)),
  'raise-etcd-quota': each(TOPOLOGIES, 'full', (text) => running(at(text), withHigherQuota(at(text)), etcdFull)),
  upgrade: {
    ...each(TOPOLOGIES, 'the next minor version', (text) => upgraded(text)),
    'stacked-3+1@pods: every option': upgraded('stacked-3+1@pods', undefined, EVERYTHING),
    'stacked-3: cp-2 is replaced': upgraded('stacked-3', (sim) => sim.replace(hostId('cp-2'))),
    'stacked-1+1: a downgrade': running(at('stacked-1+1'), subjectOf(at('stacked-1+1', { version: 'v1.36.2' }))),
  },
  'correct-endpoint': each(KUBERNETES, 'an old endpoint is restored', (text) => edited(text, text, endpointRestored)),
  'replace-cni': each(KUBERNETES, 'from flannel', (text) => running(at(text), withOtherNetwork(at(text)))),
  'converge-new': {
    ...each([...TOPOLOGIES, 'stacked-2+0@hosts:2'], 'new', (text) => fresh(at(text))),
    'stacked-3+1@pods: every option': fresh(at('stacked-3+1@pods', EVERYTHING)),
  },
  'converge-existing': {
    ...each(TOPOLOGIES, 'unchanged', (text) => running(at(text))),
    'stacked-3+1@pods: every option': running(at('stacked-3+1@pods', EVERYTHING)),
    'stacked-3+1@services: another endpoint': changed('stacked-3+1@services', 'the address of the endpoint'),
    'stacked-1+1: the worker is behind': upgraded('stacked-1+1', workerHeld),
  },
  'converge-machines': {
    '3: etcd-0 is replaced': edited('3', '4-etcd-0'),
    'stacked-1+1: a worker joins': edited('stacked-1+1', 'stacked-1+2'),
    'stacked-1+1: control planes join': edited('stacked-1+1', 'stacked-3+1'),
    'stacked-1+1: the only control plane is replaced': edited('stacked-1+1', 'stacked-2+1-cp-0'),
    'stacked-3+1@services: cp-0 is replaced, and the worker leaves': edited(
      'stacked-3+1@services',
      'stacked-4+0-cp-0@services',
    ),
    'external-3+2+1@kube-vip: the dead cp-1 leaves': edited(
      'external-3+2+1@kube-vip',
      'external-3+1+1@kube-vip',
      off('cp-1'),
    ),
  },
  'converge-repairs': {
    '3: etcd-1 has lost its data': edited('3', '3', wiped('etcd-1')),
    'stacked-3+1: cp-1 has lost its data': edited('stacked-3+1', 'stacked-3+1', wiped('cp-1')),
    'stacked-3+1: no API server': edited('stacked-3+1', 'stacked-3+1', withoutApiServers),
    ...each(KUBERNETES, 'expired', (text) => edited(text, text, expired)),
  },
  minority: {
    '3: etcd-1 is down': edited('3', '3', off('etcd-1')),
    'stacked-3+1: cp-1 is down, and a worker joins': edited('stacked-3+1', 'stacked-3+2', off('cp-1')),
  },
};

async function stepsOf(golden: string, title: string, [sim, subject]: [SimCluster, Subject]): Promise<string> {
  const [intent, { ports }] = [{ kind: 'apply' } as const, sim.process()];
  const { view, result } = await sim.clock.drive(makePlan(subject, ports, intent, new AbortController().signal));
  const down = downMinority(view);
  // A case that misses its mode would record the steps of another one.
  expect(down.length > 0 ? 'minority' : modeOf(view).name, title).toBe(golden.replace(/^converge-.*/, 'converge'));
  const stages = workflowOf(intent).stages(view, intent, standardPolicy);
  const listed = down.length > 0 ? candidatesWithout(view, down) : stages.flatMap(({ candidates }) => candidates);
  const followUp = result.ok ? (result.plan.later?.when ?? 'none') : `refused (${result.refusals[0]?.code})`;
  const lines = listed.map(({ key, needs }) => [key, ...(needs.length > 0 ? ['<-'] : []), ...needs].join(' '));
  return [`# ${title}`, `# follow-up plan: ${followUp}`, ...lines, ''].join('\n');
}

it.each(Object.entries(goldens))('%s lists its steps in order', async (name, cases) => {
  const parts: string[] = [];
  for (const [title, make] of Object.entries(cases)) parts.push(await stepsOf(name, title, await make()));
  await expect(parts.join('\n')).toMatchFileSnapshot(`__golden__/apply-modes/${name}.txt`);
});
