import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { adopted, applyIn, subjectIn } from '../adoption/adopting.ts';
import { machineIn } from '../adoption/by-hand.ts';
import { byHand, editSpec, statusOf } from '../adoption/owner.ts';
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
  const texts = [
    ...machines.flatMap(({ id, files }) => [...files].map(([path, { content }]) => [`${id} ${path}`, content])),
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

  it('can be taken back halfway, and allows no rotation until then', async () => {
    const { sim, before, shape } = await moved('stacked-3+1', ALL);
    expect(await interrupted(sim, shape, 10)).toMatch(/^interrupted/);
    expect(await applied(sim, shape, { intent: { kind: 'rotate' } })).toMatch(/^change.address: /);
    sim.reconfigure(configOf(before));
    await sim.clock.advance(1_000_000);
    expect(await applied(sim, before)).toBe('done');
    await expectAtRest(sim, before, /10\.77\.1\./);
  });

  it('goes on without a control plane that cluster.yaml has given up', async () => {
    const { sim, shape } = await moved('stacked-3+1', ALL);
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
