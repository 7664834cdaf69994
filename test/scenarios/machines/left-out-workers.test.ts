import { describe, expect, it } from 'vitest';
import type { Ports } from '../../../src/engine/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { operatorOf } from '../keys/operator.ts';
import { apply, describeApplied, planOf } from '../sim/apply.ts';
import { deleteNode } from '../sim/fault.ts';
import { having } from '../sim/having.ts';
import { present } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const WORKER = hostId('worker-0');
const nodesOf = (sim: SimCluster) => (present(sim)?.all('Node') ?? []).map(({ metadata }) => metadata.name);
const recorded = (sim: SimCluster) => sim.vault.inventory?.hosts.map(({ name }) => name);

describe.each<[string, (sim: SimCluster) => void, RegExp]>([
  ['is read-only', (sim) => sim.setReadOnly(WORKER, true), /^host\.read-only: the disk of worker-0 is read-only/],
  ['has another host key', (sim) => void sim.reinstall(WORKER), /^host\.key-changed: .*--replace worker-0/],
  [
    'is another machine',
    (sim) => Object.assign(sim.reinstall(WORKER), { hasOtherHostKey: false }),
    /^safety\.machine-id: .*--replace worker-0/,
  ],
  ['has lost the kubelet’s disk', (sim) => sim.unmount(WORKER), /^safety\.not-mounted: .*Mount \/var\/lib\/kubelet/],
])('a worker that %s', (_what, strike, named) => {
  it('is named, and blocks no join, no reboot and no restore', async () => {
    const own = await operatorOf('stacked-1+2');
    const { sim, shape } = own;
    const backup = await own.backUp();
    strike(sim);
    const { files, fence } = sim.machines.get(WORKER) ?? {};
    const before = [[...(files ?? [])], fence];

    const intent = { kind: 'reboot', which: 'named', hosts: [hostId('worker-1')] } as const;
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape, { intent })))).toBe('done');
    expect(await own.restore(backup)).toMatch(new RegExp(`${named.source.split(' ')[0]} .*The data is restored`));
    expect(await own.apply(shapeOf('stacked-1+3', 'preinstalled'))).toMatch(named);
    expect(nodesOf(sim)).toContain('worker-2');
    expect([[...(files ?? [])], sim.machines.get(WORKER)?.fence]).toEqual(before);
  });
});

it('a leaving worker that still runs, and cannot be cleaned up, blocks no join', async () => {
  const own = await operatorOf('stacked-1+1');
  const { sim } = own;
  const next = shapeOf('stacked-1+2-worker-0', 'preinstalled');
  sim.setReadOnly(WORKER, true);
  expect(await own.apply(next)).toMatch(/^leave\.not-dead: the disk of worker-0 is read-only.*switch worker-0 off/);
  expect([nodesOf(sim), recorded(sim)?.toSorted()]).toEqual(Array(2).fill(['cp-0', 'worker-0', 'worker-1']));
  sim.destroy(WORKER);
  await own.missed();
  expect(await own.apply(next)).toBe('done');
  expect([nodesOf(sim), recorded(sim)]).toEqual(Array(2).fill(['cp-0', 'worker-1']));
});

it('the Node of a replaced worker stays while it is Ready, even if the new machine does not answer', async () => {
  const own = await operatorOf('stacked-1+1');
  own.sim.replace(WORKER);
  own.sim.powerOff(WORKER);
  expect(await own.apply()).toMatch(/^leave\.not-dead: the machine that was worker-0 may still run/);
  expect(nodesOf(own.sim)).toContain('worker-0');
});

describe('a worker that leaves while a control plane is down', () => {
  const without = shapeOf('stacked-3+1-worker-0', 'preinstalled');

  it('is forgotten at once, so that its reinstallation concerns nobody', async () => {
    const own = await operatorOf('stacked-3+1');
    const { sim } = own;
    sim.powerOff(hostId('cp-0'));
    await own.missed();
    expect(await own.apply(without)).toMatch(/^host\.unreachable: cp-0/);
    expect(recorded(sim)).toEqual(['cp-0', 'cp-1', 'cp-2']);
    sim.reinstall(WORKER);
    sim.powerOn(hostId('cp-0'));
    await own.missed();
    expect(await own.apply(without)).toBe('done');
  });

  it('blocks nothing with a new host key if an earlier keelson has left it in the vault', async () => {
    const own = await operatorOf('stacked-3+1', { changed: ['people and namespaces'] });
    const revoking: Shape = { ...without, changed: ['fewer people and namespaces'] };
    deleteNode(own.sim, WORKER);
    own.sim.reinstall(WORKER);
    expect(await own.apply(revoking)).toBe('done');
    expect(recorded(own.sim)).toEqual(['cp-0', 'cp-1', 'cp-2']);
  });
});

it('swapped addresses are refused without a word about the wrong machine’s disk', async () => {
  const { sim, shape } = await operatorOf('stacked-3+1');
  const [server, worker] = [sim.machines.get(hostId('cp-1')), sim.machines.get(WORKER)];
  if (server === undefined || worker === undefined) throw new Error('a machine is missing');
  const plain = subjectOf(shape);
  const addresses: Record<string, string> = { 'cp-1': worker.address, 'worker-0': server.address };
  const hosts = plain.config.spec.hosts.map((host) => ({ ...host, address: addresses[host.name] ?? host.address }));
  const subject = having(shape, { hosts });
  const swapped = ({ machines, ...ports }: Ports): Ports => ({
    ...ports,
    machines: new Map(
      [...machines].map(([id, own]) => [
        id,
        machines.get(id === WORKER ? server.id : id === server.id ? WORKER : id) ?? own,
      ]),
    ),
  });
  const shown = await planOf(sim, shape, undefined, subject, swapped);
  const codes = 'refusals' in shown ? shown.refusals.map(({ code }) => code) : [];
  expect(codes).toContain('safety.machine-id');
  expect(codes).not.toContain('safety.data-gone');
});
