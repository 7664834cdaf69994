import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunEvent } from '../../../src/model/events.ts';
import { hostId } from '../../../src/model/ids.ts';
import { lastSaved } from '../../../src/operations/backup/before-restore.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied as appliedWith, having } from '../sim/having.ts';
import {
  type Backups,
  backUp,
  backups,
  putBack,
  restore,
  restoreAnew,
  saveFirst,
  saveSurvivor,
} from '../sim/restore.ts';
import { configOf, newCluster, type Shape, shapeOf } from '../sim/world.ts';

const DATA = '/var/lib/etcd';

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

describe.each(['3', '1', 'stacked-3+1', 'external-3+2+1', 'stacked-1+1'])('a restore of %s', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it.each(['nothing', 'most disks', 'all disks'])('after the loss of %s, and then all goes on', async (lost) => {
    const sim = await runningCluster(shape, 1);
    sim.etcd.clientPut(sim.etcd.serving()[0] ?? hostId(''), 'before', 'there');
    const file = await backUp(sim, shape, own);
    sim.etcd.clientPut(sim.etcd.serving()[0] ?? hostId(''), 'after', 'gone');
    const members = sim.etcd.serving();
    const wiped = { nothing: 0, 'most disks': Math.ceil(members.length / 2), 'all disks': members.length }[lost] ?? 0;
    sim.ending = true;
    sim.stopClients();
    for (const host of members.slice(0, wiped)) sim.wipe(host, DATA);
    await sim.clock.advance(30_000);
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect(checkMade(sim)).toEqual([]);
    expect(sim.violations).toEqual([]);
    for (const host of members) {
      const keys = sim.etcd.data(host)?.log.map(({ key }) => key);
      expect(keys).toContain('before');
      expect(keys).not.toContain('after');
    }
    expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
  });
});

describe('a machine that does not answer', () => {
  const shape = shapeOf('3', 'preinstalled');

  it('with the old data is no danger alone: it begins anew when it is back', async () => {
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    sim.stopClients();
    sim.powerOff(hostId('etcd-2'));
    await sim.clock.advance(30_000);
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    sim.powerOn(hostId('etcd-2'));
    await sim.clock.advance(30_000);
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect([checkMade(sim), sim.violations]).toEqual([[], []]);
  });

  it('is refused with another one, because they could go on as the old cluster, unless both are permanently lost', async () => {
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    sim.stopClients();
    const gone = ['etcd-1', 'etcd-2'];
    for (const name of gone) sim.powerOff(hostId(name));
    await sim.clock.advance(30_000);
    expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('restore.may-live');
    const named = { identityFile: own.identityFile, destroyed: gone };
    expect(describeApplied(await restore(sim, sim.process(), shape, file, named))).toBe('done');
    expect(sim.etcd.serving()).toEqual(['etcd-0']);
  });
});

describe('before apply has put the other members back', () => {
  const shape = shapeOf('3', 'preinstalled');

  async function restored(): Promise<{ sim: SimCluster; file: string }> {
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    expect(sim.etcd.serving()).toEqual(['etcd-0']);
    return { sim, file };
  }

  it('another restore is refused while the only member does not answer, because it goes on alone', async () => {
    const { sim, file } = await restored();
    sim.cutOff(hostId('etcd-0'), 'operator');
    expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('restore.may-live');
    sim.heal(hostId('etcd-0'));
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    sim.powerOff(hostId('etcd-0'));
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  });

  it('apply goes on after it was killed while a learner had no data yet', async () => {
    const { sim } = await restored();
    sim.cutOff(hostId('etcd-0'), 'peers');
    const process = sim.process({
      onCall: () => {
        if (sim.etcd.data(hostId('etcd-0'))?.members.some(({ learner }) => learner)) sim.killOperators();
      },
    });
    expect(describeApplied(await sim.clock.drive(apply(process, shape)))).toBe('died');
    sim.heal(hostId('etcd-0'));
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect([checkMade(sim), sim.violations]).toEqual([[], []]);
  });
});

it('when all control planes are exchanged before apply has followed, it says how to go on', async () => {
  const [before, after] = [
    shapeOf('stacked-3+1', 'preinstalled'),
    shapeOf('stacked-6+1-cp-0-cp-1-cp-2', 'preinstalled'),
  ];
  const sim = await runningCluster(before, 1);
  const file = await backUp(sim, before, own);
  sim.ending = true;
  expect(describeApplied(await restore(sim, sim.process(), before, file, own))).toBe('done');
  sim.reconfigure(configOf(after));
  const applied = await sim.clock.drive(apply(sim.process(), after), 6 * 3_600_000);
  expect(applied).toMatchObject({
    error: { details: { action: expect.stringMatching('Put cp-0, cp-1, cp-2 back into cluster.yaml') } },
  });
  const both = shapeOf('stacked-6+1', 'preinstalled');
  for (const shape of [both, after]) {
    sim.reconfigure(configOf(shape));
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
  }
  expect([checkMade(sim), sim.check()]).toEqual([[], []]);
});

describe('when all machines are gone', () => {
  it.each(['3', '1', 'stacked-3+1', 'external-3+2+1', 'stacked-1+1'])('%s begins anew on others', async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    sim.etcd.clientPut(sim.etcd.serving()[0] ?? hostId(''), 'before', 'there');
    const file = await backUp(sim, shape, own);
    const members = sim.etcd.serving();
    sim.ending = true;
    sim.stopClients();
    for (const host of sim.machines.keys()) {
      sim.replace(host);
      sim.powerOn(host);
    }
    const anew = await restoreAnew(sim, shape, file, own);
    expect(anew?.plan.result.ok).toBe(true);
    expect(anew?.former.map(({ name }) => name).toSorted()).toEqual([...sim.machines.keys()].toSorted());
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect([checkMade(sim), sim.violations, sim.vault.identity?.seed]).toEqual([[], [], undefined]);
    expect(sim.etcd.serving()).toEqual(members);
    for (const host of members) expect(sim.etcd.data(host)?.log.map(({ key }) => key)).toContain('before');
  });

  it('the first run updates a pod network that has changed since the backup, although its plan could not see that', async () => {
    const shape = shapeOf('external-1+1+1', 'preinstalled');
    const withImage = (image: string): Subject => {
      const own = having(shape, { network: { cni: { kind: 'manifest', manifests: ['./cni.yaml'] } } });
      const spec = { template: { spec: { containers: [{ name: 'agent', image }] } } };
      const metadata = { name: 'agent', namespace: 'kube-system' };
      const object = { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata, spec };
      return { ...own, files: { manifests: [{ object, where: './cni.yaml:1' }], patches: {} } };
    };
    const sim = new SimCluster({ ...newCluster(shape, 1).options, config: withImage('agent:1').config });
    expect(await appliedWith(sim, shape, withImage('agent:1'))).toBe('done');
    sim.startClients();
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    sim.stopClients();
    for (const host of sim.machines.keys()) {
      sim.replace(host);
      sim.powerOn(host);
    }
    await restoreAnew(sim, shape, file, own, withImage('agent:2'));
    const events: RunEvent[] = [];
    const request = { event: (event: RunEvent) => void events.push(event) };
    expect(await appliedWith(sim, shape, withImage('agent:2'), { request })).toBe('done');
    expect(JSON.stringify(events)).not.toContain('plan.stale');
    const server = sim.kube.server(hostId('cp-0'));
    if (server.is !== 'ready') throw new Error(`the API server is ${server.is}`);
    expect(JSON.stringify(server.store.all('DaemonSet'))).toContain('agent:2');
  });

  it('each new machine must reach Services and DNS, although the backup has its Node', async () => {
    const shape = shapeOf('stacked-1+1', 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    sim.stopClients();
    for (const host of sim.machines.keys()) {
      sim.replace(host);
      sim.powerOn(host);
    }
    await restoreAnew(sim, shape, file, own);
    const events: RunEvent[] = [];
    const request = { event: (event: RunEvent) => void events.push(event) };
    await sim.clock.drive(apply(sim.process(), shape, { request }), 3_600_000);
    const done = events.flatMap((one) => (one.type === 'step.finished' && one.outcome === 'changed' ? [one.step] : []));
    const steps = events.flatMap((one) => (one.type === 'run.started' ? one.plan.steps : []));
    const checked = steps.filter(({ id, kind }) => kind === 'node-network' && done.includes(id));
    expect(checked.map(({ on }) => on)).toEqual([...sim.machines.keys()]);
  });
});

it('a backup of another cluster is refused before anything is touched', async () => {
  const shape = shapeOf('1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  const { identity } = sim.vault;
  if (identity === null) throw new Error('there is no vault');
  sim.vault.identity = { ...identity, clusterUid: '5ae0ac3c-8a1c-4a0f-9d5e-6a0f8f0a7b11' };
  expect(codeOf(await restore(sim, sim.process(), shape, file, own))).toBe('restore.other-cluster');
  expect(sim.etcd.serving()).toEqual(['etcd-0']);
});

it('what a restore replaces is saved first, and is the way back until apply has ended the restore', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  await expect(lastSaved('lab', own.folder)).rejects.toMatchObject({ code: 'restore.no-way-back' });
  const first = await saveFirst(sim, shape, own);
  expect(await lastSaved('lab', own.folder)).toBe(first?.file);
  sim.ending = true;
  sim.stopClients();
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  expect(await saveFirst(sim, shape, own)).toMatchObject({ isWayBack: false });
  expect(await putBack(sim, shape)).toBe('nothing-to-do');
  expect(await lastSaved('lab', own.folder)).toBe(first?.file);
  expect(await saveFirst(sim, shape, own)).toMatchObject({ isWayBack: true });
  expect(await lastSaved('lab', own.folder)).not.toBe(first?.file);
});

describe('what a restore has put aside', () => {
  const discard = async (sim: SimCluster, shape: Shape) => {
    const intent = { kind: 'discard-old' } as const;
    return describeApplied(await sim.clock.drive(apply(sim.process(), shape, { intent }), 6 * 3_600_000));
  };

  it.each(['3', 'stacked-3+1', 'external-3+2+1'])('goes when nobody needs it (%s)', async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const file = await backUp(sim, shape, own);
    sim.ending = true;
    sim.stopClients();
    expect(await discard(sim, shape)).toBe('nothing-to-do');
    expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
    // The others have no other data until they have joined.
    expect(await discard(sim, shape)).toMatch(/^safety.data-gone/);
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    const left = () =>
      [...sim.machines.values()].flatMap((m) => m.children(DATA)).filter((path) => path.includes('before'));
    expect(left()).not.toEqual([]);
    expect(await discard(sim, shape)).toBe('done');
    expect(left()).toEqual([]);
    expect(await discard(sim, shape)).toBe('nothing-to-do');
  });
});

it.each(['3', 'stacked-3+1'])(
  'without any backup, the member with the most recent log gives its data (%s)',
  async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const [first, second, last] = sim.etcd.serving();
    if (first === undefined || second === undefined || last === undefined) throw new Error('no three members');
    sim.cutOff(first, 'peers');
    await sim.clock.advance(10_000);
    sim.etcd.clientPut(last, 'late', 'there');
    sim.ending = true;
    sim.stopClients();
    for (const host of [first, second, last]) sim.powerOff(host);
    sim.wipe(second, DATA);
    for (const host of [first, second, last]) sim.powerOn(host);
    await sim.clock.advance(60_000);
    const saved = await saveSurvivor(sim, shape, own);
    sim.stopClients();
    sim.heal(first);
    expect(saved).toMatchObject({ member: last, partial: true });
    expect(describeApplied(await restore(sim, sim.process(), shape, saved.file, own))).toBe('done');
    expect(await putBack(sim, shape)).toBe('nothing-to-do');
    expect(sim.etcd.data(second)?.log.map(({ key }) => key)).toContain('late');
    expect(checkMade(sim)).toEqual([]);
  },
);
