import pLimit from 'p-limit';
import { expect, it } from 'vitest';
import type { KubeObject } from '../../src/model/kube-object.ts';
import { listFacts } from '../../src/ports/kube-list.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import { watchFewestReady } from './fewest-ready.ts';
import { keelsonFor } from './keelson.ts';
import * as make from './objects.ts';
import { serveWebhook } from './webhook.ts';

// NODES=16 runs a smaller cluster. The number must be a multiple of 8.
const NODES = Number(process.env.NODES ?? 200);
const PODS = NODES * 125;
const [REPLICAS, MAY_BE_DOWN] = [20, 2];
const AT_ONCE = Math.ceil(NODES / 10);
const HOUR_MS = 3_600_000;

const controllers = ['replicaset', 'daemonset', 'disruption', 'nodelifecycle'];
const plane = await useControlPlane({
  'kube-apiserver': ['--enable-priority-and-fairness=false'],
  'kube-controller-manager': [`--controllers=${controllers.join(',')}`],
});
const { api, call } = plane;
const nodes = Array.from({ length: NODES }, (_, n) => `worker-${n}`);
const apps = Array.from({ length: PODS / REPLICAS }, (_, n) => ({ app: `app-${n}`, namespace: `team-${n >> 3}` }));

const createAll = (objects: readonly KubeObject[]) => pLimit(8).map(objects, (object) => plane.create(object));
const within = (namespace: string, object: KubeObject) => ({ ...object, metadata: { ...object.metadata, namespace } });

/** Waits until the statuses of all objects of a kind add up to `total`. Listing the pods would cost far more. */
async function untilSum(kind: KubeObject, field: string, total: number): Promise<void> {
  const sum = async () => {
    const { objects } = ok(await listFacts(api, call, kind, {}, ({ status }) => [Number(Object(status)[field] ?? 0)]));
    return objects.reduce((a, b) => a + b, 0);
  };
  await expect.poll(sum, { timeout: HOUR_MS, interval: 3_000 }).toBe(total);
}

/** Prints the time of `work`, and the time and peak memory of this process, in which keelson's code runs. */
async function measured<T>(title: string, work: () => Promise<T>): Promise<T> {
  const [start, cpu, before] = [performance.now(), process.cpuUsage(), process.memoryUsage.rss()];
  let peak = before;
  const sampler = setInterval(() => (peak = Math.max(peak, process.memoryUsage.rss())), 50);
  try {
    return await work();
  } finally {
    clearInterval(sampler);
    const { user, system } = process.cpuUsage(cpu);
    const time = `${((performance.now() - start) / 1e3).toFixed(1)} s (CPU ${((user + system) / 1e6).toFixed(1)} s)`;
    process.stdout.write(`${title}: ${time}, memory from ${before >> 20} to at most ${peak >> 20} MiB\n`);
  }
}

await measured(`create ${NODES} nodes and ${PODS} pods`, async () => {
  await createAll(nodes.map((name) => make.node(name)));
  const namespaces = [...new Set(apps.map(({ namespace }) => namespace))];
  await createAll(namespaces.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })));
  await plane.create(make.daemonSet('agent'));
  await untilSum(make.daemonSet('any'), 'numberReady', NODES);
  await createAll(apps.map(({ app, namespace }) => within(namespace, make.replicaSet(app, REPLICAS))));
  await untilSum(make.replicaSet('any', 0), 'readyReplicas', PODS);
  const spec = { maxUnavailable: MAY_BE_DOWN };
  await createAll(apps.map(({ app, namespace }) => within(namespace, make.budget(app, spec))));
  await untilSum(make.budget('any', {}), 'currentHealthy', PODS);
});

it('the checks find the faults on the last page of pods', { timeout: HOUR_MS }, async () => {
  const pool = await plane.pool('z-last', 1);
  await pool.create(make.replicaSet('policy', 1), make.replicaSet('db', 1), make.pod('debug'));
  for (const app of ['policy', 'db', 'debug']) await pool.ready(app, 1);
  await pool.create(make.budget('db', { minAvailable: 1 }));
  await pool.budgetsCounted();
  await serveWebhook(plane, pool, 'policy');
  const keelson = await keelsonFor(plane, [...nodes, ...pool.nodes]);
  expect(await measured('check', keelson.check)).toEqual([
    expect.stringMatching(/^error drain\.alone: .*z-last\/debug$/),
    expect.stringMatching(/^error drain\.budget: PodDisruptionBudget z-last\/db /),
    expect.stringMatching(/^error upgrade\.webhook: webhook policy\.example\.com /),
  ]);
  // The other workloads must not move to this node.
  ok(await api.remove(call, refOf(make.node('z-last-0'))));
});

it('all nodes are drained in batches, and no budget is broken at any moment', { timeout: 3 * HOUR_MS }, async () => {
  const keelson = await keelsonFor(plane, nodes, {
    upgrade: { maxUnavailable: AT_ONCE },
    concurrency: { hosts: AT_ONCE },
    timeouts: { drain: '30m' },
  });
  const fewest = await watchFewestReady(plane);
  let [drained, mostCordoned] = [0, 0];
  await measured(`drain ${NODES} nodes, ${AT_ONCE} at a time`, () =>
    keelson.drain(nodes, async (node) => {
      const left = await plane.list(make.POD, { fields: `spec.nodeName=${node}` });
      expect(left.map(({ metadata }) => metadata.labels?.app)).toEqual(['agent']);
      const cordoned = await plane.list(make.NODE, { fields: 'spec.unschedulable=true' });
      mostCordoned = Math.max(mostCordoned, cordoned.length);
      if (++drained % AT_ONCE === 0) process.stdout.write(`${drained} nodes are drained\n`);
    }),
  );
  const lowest = fewest();
  // The equality shows that the drains have also reached the budgets' limit.
  expect(Math.min(...apps.map(({ app }) => lowest[app] ?? 0))).toBe(REPLICAS - MAY_BE_DOWN);
  expect({ drained, mostCordoned }).toEqual({ drained: NODES, mostCordoned: AT_ONCE });
  expect(await plane.list(make.NODE, { fields: 'spec.unschedulable=true' })).toEqual([]);
  const ready = await listFacts(api, call, make.POD, {}, (pod) =>
    pod.metadata.namespace?.startsWith('team-') === true && make.serves(pod as make.Pod) ? [1] : [],
  );
  expect(ok(ready).objects).toHaveLength(PODS);
});
