import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { applyOnce, applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applyFile, clusterFile, NEW, OLD } from '../sim/tuned.ts';
import { otherVersions } from '../sim/versions.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const from: Shape = { ...shapeOf('stacked-1+30', 'bundle'), version: 'v1.35.4', changed: ['five workers at a time'] };
const to: Shape = { ...from, version: 'v1.36.3' };

const closed = (sim: SimCluster): number =>
  sim.kube
    .stores()[0]
    ?.all('Node')
    .filter(({ spec }) => (spec as { unschedulable?: boolean })?.unschedulable === true).length ?? 0;

/** Gives the cluster a ReplicaSet, by default with a pod for each worker, and a budget. */
async function withPods(sim: SimCluster, minAvailable: number, replicas = 30): Promise<void> {
  const [store] = sim.kube.stores();
  const labels = { app: 'web' };
  const metadata = { name: 'web', namespace: 'default' };
  store?.put(
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata, spec: { replicas, template: { metadata: { labels } } } },
    'a user',
  );
  const spec = { minAvailable, selector: { matchLabels: labels } };
  store?.put({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec }, 'a user');
  await sim.clock.advance(30_000);
}

it('thirty workers change five at a time', async () => {
  const sim = await runningCluster(from, 1);
  await withPods(sim, 25);
  let most = 0;
  await applyUntil(sim, to, () => {
    most = Math.max(most, closed(sim));
    return false;
  });
  expect(most).toBe(5);
  expect([...sim.check(), ...otherVersions(sim)]).toEqual([]);
  expect(await applyOnce(sim, to)).toBe('nothing-to-do');
});

it('no other worker begins when the pods of one may not leave', async () => {
  const sim = await runningCluster(from, 1);
  await withPods(sim, 25);
  const [store] = sim.kube.stores();
  const ref = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', namespace: 'default', name: 'web' };
  let most = 0;
  // The budget closes after the checks, which would refuse it.
  await applyUntil(sim, to, () => {
    if (sim.kube.versionOn(hostId('cp-0')) === 'v1.36.3') store?.mergePatch(ref, { spec: { minAvailable: 30 } });
    most = Math.max(most, closed(sim));
    return false;
  });
  expect([most, closed(sim)]).toEqual([5, 0]);
  expect(await applyOnce(sim, to)).toMatch(/^drain\.budget: /);
  expect(otherVersions(sim).filter((line) => line.startsWith('the Node worker-'))).toHaveLength(30);
});

it('a control plane that an interrupted run has left cordoned takes the pods of the next one', async () => {
  const old: Shape = { ...shapeOf('external-3+2+0', 'bundle'), version: 'v1.35.4', changed: ['what nodes are given'] };
  const wanted = { ...old, version: 'v1.36.3' };
  const sim = await runningCluster(old, 1);
  await withPods(sim, 1, 2);
  expect(await applyUntil(sim, wanted, () => sim.kube.versionOn(hostId('cp-0')) === 'v1.36.3')).toBe(true);
  expect(await applyOnce(sim, wanted)).toBe('done');
  expect([closed(sim), sim.check(), otherVersions(sim)]).toEqual([0, [], []]);
});

/** Upgrades a cluster whose only API server is stopped by `stop` when the worker gets its kubelet. */
async function upgradeWithOutage(stop: (sim: SimCluster) => void) {
  const sim = await runningCluster(clusterFile(OLD).shape, 1);
  let isOff = false;
  const end = await applyFile(sim, clusterFile(NEW), () => {
    if (isOff || !NEW.endsWith(sim.machines.get(hostId('worker-0'))?.program('kubelet')?.version ?? '?')) return;
    isOff = true;
    stop(sim);
  });
  return { sim, end, isOff };
}

it('an upgraded worker waits for an API server that is down for some minutes', async () => {
  const { sim, end, isOff } = await upgradeWithOutage((one) => one.powerOff(hostId('cp-0'), 240_000));
  expect([isOff, end, closed(sim), otherVersions(sim)]).toEqual([true, 'done', 0, []]);
});

it('the kubelet of an upgraded worker is not blamed if no API server answers', async () => {
  const { sim, end } = await upgradeWithOutage(({ kube }) => {
    kube.serverStartMs = Number.POSITIVE_INFINITY;
  });
  expect(end).toMatch(/^kube\.unreachable: no API server of the cluster has become ready/);
  sim.kube.serverStartMs = 0;
  await sim.clock.advance(60_000);
  expect([await applyFile(sim, clusterFile(NEW)), closed(sim), otherVersions(sim)]).toEqual(['done', 0, []]);
});
