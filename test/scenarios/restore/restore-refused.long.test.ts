import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Backups, backUp, backups, putBack, restore, restoreAnew } from '../sim/restore.ts';
import { configOf, type Shape, shapeOf } from '../sim/world.ts';

// A restore ends the cluster that is there. It is refused while that cluster could go on elsewhere, and on machines that are not this cluster’s.

const shape = (text: string): Shape => shapeOf(text, 'preinstalled');

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

/** Returns the ids of the clusters in which a client can write. */
function written(sim: SimCluster): readonly string[] {
  const hosts = [...sim.machines.keys()].filter((host) => sim.etcd.clientPut(host, `to ${host}`, 'x'));
  return [...new Set(hosts.map((host) => sim.etcd.data(host)?.clusterId ?? ''))];
}

describe('two of three members run, and do not answer keelson', () => {
  it.each([
    ['cluster.yaml is as it was', '3', '3'],
    ['it lists two new machines instead', '3', '5-etcd-0-etcd-1'],
    ['it lists two new machines besides', '3', '5'],
    ['it lists two new control planes instead', 'stacked-3+1', 'stacked-5+1-cp-0-cp-1'],
  ])('%s', async (_what, before, listed) => {
    const sim = await runningCluster(shape(before), 1);
    const [first, second, last] = sim.etcd.serving();
    const file = await backUp(sim, shape(before), own);
    sim.reconfigure(configOf(shape(listed)));
    for (const host of [first, second]) sim.cutOff(host ?? hostId(''), 'operator');
    sim.cutOff(last ?? hostId(''), 'peers');
    await sim.clock.advance(20_000);
    expect(codeOf(await restore(sim, sim.process(), shape(listed), file, own))).toBe('restore.may-live');
    expect([sim.etcd.process(last ?? hostId('')) !== null, written(sim).length]).toEqual([true, 1]);
  });
});

it('the simulation tells when members of two clusters take writes', async () => {
  const sim = await runningCluster(shape('3'), 1);
  const file = await backUp(sim, shape('3'), own);
  const [first, second, last] = sim.etcd.serving();
  sim.ending = true;
  for (const host of [first, second]) sim.cutOff(host ?? hostId(''), 'operator');
  const destroyed = [first ?? '', second ?? ''];
  expect(describeApplied(await restore(sim, sim.process(), shape('3'), file, { ...own, destroyed }))).toBe('done');
  await sim.clock.advance(20_000);
  expect(sim.etcd.serving()).toEqual([first, second, last]);
  expect(sim.check()).toContainEqual(expect.stringMatching(/^one-founding: 2 clusters take writes/));
});

describe('cluster.yaml lists other machines than those on which the cluster is', () => {
  it.each([
    ['3', '6-etcd-0-etcd-1-etcd-2'],
    ['stacked-3+1', 'stacked-6+1-cp-0-cp-1-cp-2'],
  ])('all are new, and the old ones serve: %s to %s', async (before, after) => {
    const sim = await runningCluster(shape(before), 1);
    const file = await backUp(sim, shape(before), own);
    sim.reconfigure(configOf(shape(after)));
    await expect(restoreAnew(sim, shape(after), file, own)).rejects.toMatchObject({ code: 'restore.may-live' });
    // The way that the message names.
    expect(await putBack(sim, shape(after))).toBe('nothing-to-do');
    expect([written(sim).length, checkMade(sim), sim.check()]).toEqual([1, [], []]);
  });

  it('all are new, and the old ones do not answer, unless they are permanently lost', async () => {
    const [before, after] = [shape('3'), shape('6-etcd-0-etcd-1-etcd-2')];
    const sim = await runningCluster(before, 1);
    const file = await backUp(sim, before, own);
    const former = sim.etcd.serving();
    sim.ending = true;
    sim.stopClients();
    sim.reconfigure(configOf(after));
    for (const host of former) sim.destroy(host);
    await expect(restoreAnew(sim, after, file, own)).rejects.toMatchObject({ code: 'restore.may-live' });
    expect(await restoreAnew(sim, after, file, { ...own, destroyed: former })).toMatchObject({
      plan: { result: { ok: true } },
    });
    expect(await putBack(sim, after)).toBe('nothing-to-do');
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  });

  it.each([
    ['a restore has put their data aside', '3', '6-etcd-0-etcd-1-etcd-2'],
    ['a restore has put their data aside', 'stacked-3+1', 'stacked-6+1-cp-0-cp-1-cp-2'],
    ['the old ones serve restored data', '1', '2-etcd-0'],
    ['the old ones serve restored data', 'stacked-3+1', 'stacked-6+1-cp-0-cp-1-cp-2'],
    ['their disks are lost', 'stacked-3+1', 'stacked-6+1-cp-0-cp-1-cp-2'],
  ])('all are new, and the old ones have the keys: %s (%s to %s)', async (what, before, after) => {
    const sim = await runningCluster(shape(before), 1);
    const file = await backUp(sim, shape(before), own);
    const former = sim.etcd.serving();
    const isMoment = (): boolean =>
      what.includes('serve')
        ? sim.etcd.serving().some((host) => sim.etcd.data(host)?.clusterId !== sim.vault.identity?.etcd.clusterId)
        : former.every((host) => sim.etcd.data(host) === undefined);
    sim.ending = true;
    sim.stopClients();
    if (what.includes('disks')) for (const host of former) sim.wipe(host, '/var/lib/etcd');
    else {
      const process = sim.process({
        onCall: () => {
          if (isMoment()) sim.killOperators();
        },
      });
      expect(describeApplied(await restore(sim, process, shape(before), file, own))).toBe('died');
    }
    await sim.clock.advance(30_000);
    sim.reconfigure(configOf(shape(after)));
    await expect(restoreAnew(sim, shape(after), file, own)).rejects.toMatchObject({
      code: 'restore.may-live',
      details: { action: expect.stringMatching(`^Put ${former.join(', ')} back into cluster.yaml`) },
    });
    // The way that the message names.
    sim.reconfigure(configOf(shape(before)));
    expect(describeApplied(await restore(sim, sim.process(), shape(before), file, own))).toBe('done');
    expect(await putBack(sim, shape(before))).toBe('nothing-to-do');
    sim.reconfigure(configOf(shape(after)));
    expect(await putBack(sim, shape(after))).toBe('nothing-to-do');
    expect([written(sim).length, checkMade(sim), sim.check()]).toEqual([1, [], []]);
  });

  it('the checkout is from before all machines were replaced', async () => {
    const [before, after] = [shape('3'), shape('6-etcd-0-etcd-1-etcd-2')];
    const sim = await runningCluster(before, 1);
    const checkout = { ...sim.vault };
    sim.reconfigure(configOf(after));
    expect(await putBack(sim, after)).toBe('nothing-to-do');
    const file = await backUp(sim, after, own);
    sim.vault = checkout;
    sim.reconfigure(configOf(before));
    expect(await planOf(sim, before)).toMatchObject({
      refusals: [{ code: 'safety.all-data-gone', action: expect.stringMatching('vault are out of date') }],
    });
    await expect(restoreAnew(sim, before, file, own)).rejects.toMatchObject({ code: 'safety.vault-old' });
  });

  it('another machine is to stay than that to which the cluster was on its way: apply takes the data there', async () => {
    const sim = await runningCluster(shape('3'), 1);
    const [first, stays] = [hostId('etcd-0'), shape('3-etcd-1-etcd-2')];
    expect(await applyUntil(sim, shape('3-etcd-0-etcd-1'), () => sim.etcd.data(first) === undefined)).toBe(true);
    expect(await applyOnce(sim, stays)).toBe('done');
    expect(await putBack(sim, stays)).toBe('nothing-to-do');
    expect([sim.etcd.serving(), checkMade(sim), sim.check()]).toEqual([[first], [], []]);
  });
});

describe('a machine that belongs to another cluster by now', () => {
  function giveAway(sim: SimCluster, host: HostId): void {
    const machine = sim.machines.get(host);
    const path = '/etc/keelson/host.json';
    const record = JSON.parse(machine?.files.get(path)?.content ?? '{}') as object;
    const theirs = { ...record, clusterUid: '5ae0ac3c-8a1c-4a0f-9d5e-6a0f8f0a7b11', clusterName: 'payments' };
    machine?.putFile(path, `${JSON.stringify(theirs, null, 2)}\n`, '644', 0);
  }

  it.each(['3', '3-etcd-2'])('is not stopped by a restore (cluster.yaml: %s)', async (listed) => {
    const sim = await runningCluster(shape('3'), 1);
    const file = await backUp(sim, shape('3'), own);
    const host = hostId('etcd-2');
    giveAway(sim, host);
    sim.reconfigure(configOf(shape(listed)));
    const pid = sim.etcd.process(host)?.pid;
    expect(codeOf(await restore(sim, sim.process(), shape(listed), file, own))).toBe('safety.foreign-host');
    expect([sim.etcd.process(host)?.pid, sim.etcd.serving().length]).toEqual([pid, 3]);
  });

  it.each([
    ['stacked-3+1', 'safety.foreign-control-plane'],
    ['stacked-3+1-cp-2', 'safety.foreign-host'],
  ])('is not stopped where somebody has joined it there by hand (cluster.yaml: %s)', async (listed, code) => {
    const sim = await runningCluster(shape('stacked-3+1'), 1);
    const file = await backUp(sim, shape('stacked-3+1'), own);
    const host = hostId('cp-2');
    const pki = '/etc/kubernetes/pki';
    const theirs = sim.machines.get(host)?.files.get(`${pki}/front-proxy-ca.crt`)?.content ?? '';
    sim.machines.get(host)?.alter(`${pki}/ca.crt`, { content: theirs });
    sim.reconfigure(configOf(shape(listed)));
    const pid = sim.etcd.process(host)?.pid;
    expect(codeOf(await restore(sim, sim.process(), shape(listed), file, own))).toBe(code);
    expect([sim.etcd.process(host)?.pid, sim.etcd.serving().length]).toEqual([pid, 3]);
  });

  it.each([
    ['stacked-3+1', 'stacked-4+1', 'cp-3', '/etc/kubernetes/manifests/kube-apiserver.yaml', 'foreign-control-plane'],
    ['3', '4', 'etcd-3', '/var/lib/etcd/member/snap/db', 'foreign-data'],
  ])('is not stopped where cluster.yaml has just listed it (%s to %s)', async (before, after, name, path, code) => {
    const sim = await runningCluster(shape(before), 1);
    const file = await backUp(sim, shape(before), own);
    sim.reconfigure(configOf(shape(after)));
    sim.machines.get(hostId(name))?.putFile(path, 'theirs', '600', 0);
    expect(codeOf(await restore(sim, sim.process(), shape(after), file, own))).toBe(`safety.${code}`);
    expect(sim.machines.get(hostId(name))?.files.get(path)?.content).toBe('theirs');
  });

  it('is left alone by a restore that names it as destroyed', async () => {
    const sim = await runningCluster(shape('3'), 1);
    const file = await backUp(sim, shape('3'), own);
    const host = hostId('etcd-2');
    giveAway(sim, host);
    sim.reconfigure(configOf(shape('3-etcd-2')));
    const pid = sim.etcd.process(host)?.pid;
    sim.ending = true;
    const ended = await restore(sim, sim.process(), shape('3-etcd-2'), file, { ...own, destroyed: [host] });
    expect([describeApplied(ended), sim.etcd.process(host)?.pid]).toEqual(['done', pid]);
  });
});

it.each(['1', 'stacked-1+1', '3'])(
  'a vault from before the last restore is fetched anew, and without a serial it is refused by apply and restore (%s)',
  async (text) => {
    const sim = await runningCluster(shape(text), 1);
    const file = await backUp(sim, shape(text), own);
    const old = { ...sim.vault };
    sim.ending = true;
    sim.stopClients();
    expect(describeApplied(await restore(sim, sim.process(), shape(text), file, own))).toBe('done');
    expect(await putBack(sim, shape(text))).toBe('nothing-to-do');
    const [serving, { identity }] = [sim.etcd.serving(), sim.vault];
    sim.vault = { ...old };
    expect(await planOf(sim, shape(text))).toMatchObject({ plan: { steps: [] } });
    expect(sim.vault.identity).toBe(identity);
    sim.vault = old;
    withoutVersions(sim);
    expect(await planOf(sim, shape(text))).toMatchObject({ refusals: [{ code: 'safety.vault-old' }] });
    expect(codeOf(await restore(sim, sim.process(), shape(text), file, own))).toBe('safety.vault-old');
    expect(sim.etcd.serving()).toEqual(serving);
  },
);

it.each(['3', 'stacked-3+1'])(
  'a vault from before a restore puts no old data back beside the restored one, before any apply has followed (%s)',
  async (text) => {
    const sim = await runningCluster(shape(text), 1);
    const file = await backUp(sim, shape(text), own);
    const old = { ...sim.vault };
    sim.ending = true;
    expect(describeApplied(await restore(sim, sim.process(), shape(text), file, own))).toBe('done');
    const present = sim.vault;
    sim.vault = old;
    withoutVersions(sim, present);
    expect(await planOf(sim, shape(text))).toMatchObject({ refusals: [{ code: 'safety.vault-old' }] });
    const undo = apply(sim.process(), shape(text), { intent: { kind: 'put-back' } });
    expect(codeOf(await sim.clock.drive(undo))).toBe('safety.vault-old');
    sim.vault = present;
    expect(await putBack(sim, shape(text))).toBe('nothing-to-do');
    expect([checkMade(sim), sim.check()]).toEqual([[], []]);
  },
);

it.each([
  ['from before the restore', 'whose disk was away meanwhile'],
  ['from the middle of the restore', 'that was there'],
])('a vault %s is refused when the old data is removed, too, and there is a machine %s', async (when, machine) => {
  const [all, late] = [shape('3'), hostId('etcd-2')];
  const rest = machine.includes('away') ? shape('3-etcd-2') : all;
  const sim = await runningCluster(all, 1);
  const file = await backUp(sim, all, own);
  let old = { ...sim.vault };
  sim.ending = true;
  sim.stopClients();
  if (rest !== all) sim.powerOff(late);
  const onCall = (): void => {
    if (when.includes('middle') && old.identity?.etcd.restoredOn === undefined) old = { ...sim.vault };
  };
  expect(describeApplied(await restore(sim, sim.process({ onCall }), all, file, own))).toBe('done');
  sim.reconfigure(configOf(rest));
  expect(await putBack(sim, rest)).toBe('nothing-to-do');
  const discarded = apply(sim.process(), rest, { intent: { kind: 'discard-old' } });
  expect(describeApplied(await sim.clock.drive(discarded))).toBe('done');
  sim.powerOn(late);
  await sim.clock.advance(30_000);
  sim.vault = old;
  withoutVersions(sim);
  sim.reconfigure(configOf(all));
  expect(await planOf(sim, all)).toMatchObject({ refusals: [{ code: 'safety.vault-old' }] });
  expect(codeOf(await restore(sim, sim.process(), all, file, own))).toBe('safety.vault-old');
});
