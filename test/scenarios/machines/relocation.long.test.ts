import { describe, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { findAtOldAddresses } from '../../../src/operations/findings/old-addresses.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { withRelocation } from '../../../src/plan/refusals/changes/relocation.ts';
import { markIn } from '../../../src/ports/vault-versions.ts';
import { factOf } from '../../../src/state/fact.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { adopted, applyIn, subjectIn } from '../adoption/adopting.ts';
import { machineIn } from '../adoption/by-hand.ts';
import { byHand, editSpec, statusOf } from '../adoption/owner.ts';
import { age } from '../sim/ageing.ts';
import { type ApplyOptions, apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { storeOf } from '../sim/tuned.ts';
import { type ConfigChange, configOf, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const [ALL, ONE] = ['the network of all machines', 'the address of cp-0'] as const;

const applied = async (sim: SimCluster, shape: Shape, options?: ApplyOptions) =>
  describeApplied(await sim.clock.drive(apply(sim.process(), shape, options)));

const nodeIds = (sim: SimCluster) =>
  storeOf(sim)
    .all('Node')
    .map(({ metadata }) => metadata.uid);

async function moved(text: string, change: ConfigChange, ...changed: ConfigChange[]) {
  const before: Shape = { ...shapeOf(text, 'preinstalled'), changed };
  const sim = await runningCluster(before, 1);
  const [shape, nodes] = [{ ...before, changed: [...changed, change] }, nodeIds(sim)];
  if (change === ALL) for (const id of sim.machines.keys()) sim.powerOff(id, 5_000);
  sim.reconfigure(configOf(shape));
  await sim.clock.advance(30_000);
  return { sim, before, shape, nodes };
}

async function planned(sim: SimCluster, shape: Shape) {
  const [{ ports }, { signal }] = [sim.process(), new AbortController()];
  return { made: await sim.clock.drive(makePlan(subjectOf(shape), ports, { kind: 'apply' }, signal)), ports, signal };
}

/** Runs `apply`, and interrupts it after this many steps. */
function interrupted(sim: SimCluster, shape: Shape, steps: number): Promise<string> {
  const stop = new AbortController();
  let left = steps;
  const event = ({ type }: { type: string }) => type === 'step.finished' && --left === 0 && stop.abort();
  return applied(sim, shape, { cancel: stop.signal, stop: stop.signal, request: { event } });
}

async function expectAtRest(sim: SimCluster, shape: Shape, old: RegExp): Promise<void> {
  await sim.clock.advance(20_000);
  expect(await applied(sim, shape)).toBe('nothing-to-do');
  const members = sim.etcd.serving().flatMap((id) => sim.etcd.data(id) ?? []);
  expect(members.map((data) => sim.etcd.raft.missingIn(data))).toEqual(Array(shape.members).fill(0));
  const machines = [...sim.machines.values()].filter(({ id }) => sim.lists(id));
  // A machine that the move has not changed still records an earlier version of the vault, with the addresses of that time.
  const isEarlierMark = (path: string, text: string): boolean =>
    path === paths.vaultSerial && Number(markIn(text)?.serial) < Number(sim.vault.version?.mark.serial);
  const texts = [
    ...machines.flatMap(({ id, files }) =>
      [...files].map(([path, { content }]) => [`${id} ${path}`, isEarlierMark(path, content) ? '' : content]),
    ),
    ...storeOf(sim)
      .all('ConfigMap')
      .map((map) => [map.metadata.name, JSON.stringify(map)]),
    ...members.flatMap((data) => data.members.map(({ name, peerUrl }) => [name, peerUrl])),
  ];
  expect(texts.flatMap(([name, text = '']) => (old.test(text) ? name : []))).toEqual([]);
  expect(machines.flatMap(({ forwarding }) => forwarding.pairs)).toEqual([]);
  expect(sim.violations).toEqual([]);
}

const OLD = { [ALL]: /10\.77\.0\./, [ONE]: /10\.77\.0\.20/ };

it.each<[string, keyof typeof OLD, ...ConfigChange[]]>([
  ['stacked-3+1@services', ALL, 'renewal and maintenance by the machines'],
  ['stacked-3+1@pods', ALL],
  ['stacked-3+1@hosts:2', ALL],
  ['external-3+2+1@kube-vip', ALL],
  ['stacked-3+1@services', ONE],
  ['stacked-1+1', ONE, 'no endpoint'],
])('%s follows %s, as status advises', async (text, change, ...others) => {
  const { sim, shape, nodes } = await moved(text, change, ...others);
  const { ports, exit } = sim.process();
  const status = readStatus({ subject: subjectOf(shape), ports }, new AbortController().signal);
  const { findings } = await sim.clock.drive(status).finally(exit);
  expect(findings[0]).toMatchObject({ code: 'change.address', action: expect.stringMatching(/^Run keelson apply/) });
  expect(await applied(sim, shape)).toBe('done');
  expect(nodeIds(sim)).toEqual(nodes);
  await expectAtRest(sim, shape, OLD[change]);
});

describe('a move to another network', () => {
  it('is refused while the original of a machine answers, and saves the data afterwards', async () => {
    const { sim, shape } = await moved('stacked-3+1', ALL);
    const machine = machineIn(sim, 'cp-1');
    machine.original = '10.77.0.21';
    const files = [...machine.files];
    expect(await applied(sim, shape)).toMatch(/^change.address: .*10.77.0.21, still answers/);
    expect([...machine.files]).toEqual(files);
    machine.original = null;
    expect(await applied(sim, shape)).toBe('done');
    expect(machine.files.has('/var/lib/etcd/.etcd-before-move/member/wal/0.wal')).toBe(true);
  });

  it('is not resumed while an original answers again', async () => {
    const { sim, shape } = await moved('stacked-1+1', ALL);
    expect(await interrupted(sim, shape, 1)).toMatch(/^interrupted/);
    machineIn(sim, 'cp-0').original = '10.77.0.20';
    expect(await applied(sim, shape)).toMatch(/^change.address: .*10.77.0.20, still answers/);
  });

  it('tells a machine that still has its old address from a copy by the boot ID', async () => {
    const { sim, shape } = await moved('stacked-1+1', ALL);
    const machine = machineIn(sim, 'cp-0');
    machine.forwarding = { pairs: ['10.77.0.20 10.77.1.20'], boots: machine.boots, untilMs: Number.POSITIVE_INFINITY };
    const { made, ports, signal } = await planned(sim, shape);
    const told = async (boot: string | null) => {
      const old = { atOldLogins: async () => [machine.id], bootAtOldLogin: async () => boot };
      const found = await sim.clock.drive(findAtOldAddresses(made, { ...ports, ...old }, signal));
      return found.map(({ message }) => message).join();
    };
    expect(await told('another')).toContain('may be a copy');
    expect(await told(null)).toContain('cannot log in at 10.77.0.20');
    expect(await told(factOf(made.view, machine.id, 'machine').bootId)).toBe('');
  });

  it('is refused if NO_PROXY or Cilium would miss the new endpoint', async () => {
    const { sim, shape } = await moved('stacked-1+1', ALL);
    const { view } = (await planned(sim, shape)).made;
    Object.assign(factOf(view, hostId('cp-0'), 'node') ?? {}, { noProxy: new Map([['kubelet', '10.77.0.0/24']]) });
    const spec = { env: [{ name: 'KUBERNETES_SERVICE_HOST', value: '10.77.0.100' }] };
    const manifests = [Object({ object: { kind: 'DaemonSet', metadata: { name: 'cilium' }, spec } })];
    const desired = { ...view.desired, files: { ...view.desired.files, manifests } };
    const found = withRelocation([]).flatMap((refuses) => refuses({ ...view, desired }, { kind: 'apply' }));
    expect(found.map(({ message }) => message)).toEqual([
      'Cilium’s k8sServiceHost is the old endpoint 10.77.0.100',
      'requests to 10.77.1.100 would go to an HTTP proxy, because NO_PROXY lacks it: kubelet on cp-0',
    ]);
  });

  it('publishes no mistyped endpoint', async () => {
    const { sim, shape } = await moved('stacked-1+1', ALL);
    const right = subjectOf(shape);
    const subject = {
      ...right,
      config: JSON.parse(JSON.stringify(right.config).replaceAll('10.77.1.100', '10.77.1.199')),
    };
    sim.kube.deadBalancers.add('10.77.1.199');
    expect(await applied(sim, shape, { subject })).toContain('10.77.1.199');
    expect(JSON.stringify(storeOf(sim).all('ConfigMap'))).not.toContain('10.77.1.199');
    expect(await applied(sim, shape)).toBe('done');
    await expectAtRest(sim, shape, /10\.77\.(?:0\.|1\.199)/);
  });

  it('replaces an external member that has lost its data', async () => {
    const { sim, shape } = await moved('external-3+2+1@kube-vip', ALL);
    sim.wipe(hostId('etcd-1'), '/var/lib/etcd');
    expect(await applied(sim, shape)).toBe('done');
    await expectAtRest(sim, shape, OLD[ALL]);
  });

  it('is resumed after the certificates of the moved machines have expired', async () => {
    const { sim, shape } = await moved('stacked-3+1', ALL);
    expect(await interrupted(sim, shape, 5)).toMatch(/^interrupted/);
    await age(sim, 366);
    expect(await applied(sim, shape)).toBe('done');
    await expectAtRest(sim, shape, OLD[ALL]);
  });

  it('can be taken back halfway, and allows no rotation until then', async () => {
    const { sim, before, shape } = await moved('stacked-3+1', ALL);
    expect(await interrupted(sim, shape, 10)).toMatch(/^interrupted/);
    expect(await applied(sim, shape, { intent: { kind: 'rotate' } })).toMatch(/^change.address: /);
    sim.reconfigure(configOf(before));
    await sim.clock.advance(1_000_000);
    expect(await applied(sim, before)).toBe('done');
    await expectAtRest(sim, before, /10\.77\.1\./);
  });

  it('goes on without a control plane that has lost its data, once cluster.yaml has given it up', async () => {
    const { sim, shape } = await moved('stacked-3+1', ALL);
    sim.wipe(hostId('cp-2'), '/var/lib/etcd');
    const files = [...machineIn(sim, 'cp-0').files];
    expect(await applied(sim, shape)).toMatch(/^safety.data-gone: cp-2 .* cannot move/);
    expect([...machineIn(sim, 'cp-0').files]).toEqual(files);
    sim.destroy(hostId('cp-2'));
    expect(await applied(sim, shape)).toMatch(/^host.unreachable/);
    const fewer = { ...shapeOf('stacked-2+1', 'preinstalled'), changed: shape.changed };
    sim.reconfigure(configOf(fewer));
    // The Node is Ready until the revived controllers miss its kubelet.
    expect(await applied(sim, fewer)).toMatch(/^leave.not-dead/);
    await sim.clock.advance(60_000);
    expect(await applied(sim, fewer)).toBe('done');
    await expectAtRest(sim, fewer, OLD[ALL]);
  });

  it.each<[string, ...ConfigChange[]]>([['stacked-3+1'], ['stacked-1+1', 'no endpoint']])(
    'of %s takes a late worker along',
    async (text, ...others) => {
      const { sim, shape } = await moved(text, ALL, ...others);
      sim.powerOff(hostId('worker-0'));
      expect(await applied(sim, shape)).toBe('host.unreachable: worker-0 does not answer');
      expect(sim.kube.server(hostId('cp-0')).is).toBe('ready');
      sim.powerOn(hostId('worker-0'));
      await sim.clock.advance(30_000);
      expect(await applied(sim, shape)).toBe('done');
      await expectAtRest(sim, shape, OLD[ALL]);
    },
  );
});

it('an adopted cluster without an endpoint moves', async () => {
  const sim = await byHand();
  const file = await adopted(sim);
  editSpec(file, (spec) => Object.assign(spec, JSON.parse(JSON.stringify(spec).replaceAll('10.77.0.', '10.77.1.'))));
  sim.reconfigure((await subjectIn(sim, file)).config);
  expect(await applyIn(sim, file)).toBe('done');
  await sim.clock.advance(60_000);
  expect(await applyIn(sim, file)).toBe('nothing-to-do');
  expect(await statusOf(sim, file)).toMatchObject({ healthy: true });
});
