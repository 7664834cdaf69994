import { afterAll, beforeAll, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { describeApplied } from '../sim/apply.ts';
import { applyOnce, applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import { type Backups, backUp, backups, putBack, restore } from '../sim/restore.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

// keelson helps a cluster that has lost machines. It must not take a cluster for lost that only the operator does not reach, or that an old vault does not know.

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

const preinstalled = (text: string): Shape => shapeOf(text, 'preinstalled');

async function afterReset(sim: SimCluster, ...hosts: readonly string[]): Promise<void> {
  for (const host of hosts) {
    kubeadmReset(sim, host);
    await sim.clock.advance(20_000);
  }
}

it('no restore beside a member that has the quorum alone, since kubeadm was reset on the two others', async () => {
  const sim = await runningCluster(preinstalled('stacked-3+1'), 1);
  const file = await backUp(sim, preinstalled('stacked-3+1'), own);
  sim.ending = true;
  await afterReset(sim, 'cp-0', 'cp-1');
  expect(sim.etcd.serving()).toEqual(['cp-2']);
  sim.cutOff(hostId('cp-2'), 'operator');
  const less = preinstalled('stacked-3+1-cp-2');
  become(sim, less);
  expect(describeApplied(await restore(sim, sim.process(), less, file, own))).toMatch(/^restore\.may-live: cp-2 /);
  expect(sim.check()).toEqual([]);
});

it.each(['', '@services'])('no new control plane while all former ones only do not answer%s', async (balancer) => {
  const sim = await runningCluster(shapeOf(`external-3+2+1${balancer}`, 'packages'), 1);
  for (const host of ['cp-0', 'cp-1']) sim.cutOff(hostId(host), 'operator');
  const others = shapeOf(`external-3+3+1-cp-0-cp-1${balancer}`, 'packages');
  const said = await applyOnce(sim, others);
  expect(said).toMatch(/^leave\.not-dead: cp-0, cp-1 may still serve/);
  expect([sim.check(), sim.kube.server(hostId('cp-0')).is]).toEqual([[], 'ready']);
});

it('an old copy of the vault, from when the cluster was rebuilt, founds no second one', async () => {
  const [one, three] = [preinstalled('stacked-1+1'), preinstalled('stacked-3+1')];
  const sim = await runningCluster(one, 1);
  const file = await backUp(sim, one, own);
  sim.ending = true;
  sim.destroy(hostId('cp-0'));
  sim.replace(hostId('cp-0'));
  sim.destroyed.delete(hostId('cp-0'));
  sim.powerOn(hostId('cp-0'));
  await sim.clock.advance(60_000);
  expect(describeApplied(await restore(sim, sim.process(), one, file, own))).toBe('done');
  const copy = { ...sim.vault };
  await putBack(sim, one);
  expect(await applyOnce(sim, three)).toBe('done');
  await afterReset(sim, 'cp-0');
  sim.vault = { ...copy };
  expect(await applyOnce(sim, one)).toMatch(/^safety\.file-old: /);
  sim.vault = copy;
  withoutVersions(sim);
  expect(await applyOnce(sim, one)).toMatch(/^safety\.vault-old: cp-0 /);
  expect(sim.etcd.serving()).toEqual(['cp-1', 'cp-2']);
});

it('the member that had joined after a restore, and lost its data, is named', async () => {
  const shape = preinstalled('3');
  const sim = await runningCluster(shape, 1);
  const file = await backUp(sim, shape, own);
  sim.ending = true;
  sim.stopClients();
  expect(describeApplied(await restore(sim, sim.process(), shape, file, own))).toBe('done');
  const first = sim.vault.identity?.etcd.restoredOn;
  await applyUntil(sim, shape, () => sim.etcd.serving().length === 2);
  const second = sim.etcd.serving().find((host) => host !== first) ?? hostId('none');
  sim.wipe(second, '/var/lib/etcd');
  await sim.clock.advance(30_000);
  expect(await applyOnce(sim, shape)).toContain(`safety.data-gone: ${second} has lost`);
});

it('a lost quorum is named when one member is empty, and another is gone and taken out', async () => {
  const sim = await runningCluster(preinstalled('stacked-3+1'), 1);
  sim.ending = true;
  sim.destroy(hostId('cp-2'));
  sim.wipe(hostId('cp-1'), '/var/lib/etcd');
  await sim.clock.advance(60_000);
  expect(await applyOnce(sim, preinstalled('stacked-3+1-cp-2'))).toMatch(/^safety\.quorum: .*cp-2/);
});
