import pLimit from 'p-limit';
import { expect, it } from 'vitest';
import type { KubeKind, KubeObject } from '../../src/model/kube-object.ts';
import { listFacts } from '../../src/ports/kube-list.ts';
import { ok, refOf, useControlPlane } from './control-plane.ts';
import { watchFewestReady } from './fewest-ready.ts';
import { keelsonFor } from './keelson.ts';
import * as make from './objects.ts';
import type { Servers } from './servers.ts';
import { serveWebhook } from './webhook.ts';

// A smaller run: NODES=10 PODS=100 npx vitest run --project control-plane-matrix
const NODES = Number(process.env.NODES ?? 200);
const PODS = Number(process.env.PODS ?? 25_000);
/** The number of nodes that are drained. A few batches in the whole cluster take a fraction of the time. */
const DRAINED = Number(process.env.DRAINED ?? NODES);
const [REPLICAS, MAY_BE_DOWN] = [20, 2];
const AT_ONCE = Math.max(2, Math.floor(NODES / 10));
const HOUR_MS = 3_600_000;

const nodes = Array.from({ length: NODES }, (_, n) => `worker-${n}`);
const apps = Array.from({ length: PODS / REPLICAS }, (_, n) => ({ app: `app-${n}`, namespace: `team-${n >> 3}` }));

/** Creates the cluster as its controllers would have left it. Each ReplicaSet has a budget, and pods on many nodes. */
async function seed({ api, call }: Servers): Promise<void> {
  const create = async (object: KubeObject, metadata: object = {}) =>
    ok(await api.create(call, { ...object, metadata: { ...object.metadata, ...metadata } })).object;
  for (const name of nodes) await create(make.node(name));
  for (const name of new Set(apps.map(({ namespace }) => namespace)))
    await create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  await create(make.daemonSet('agent'));
  await pLimit(4).map(apps, async ({ app, namespace }, n) => {
    await create(make.budget(app, { maxUnavailable: MAY_BE_DOWN }), { namespace });
    const { apiVersion, kind, metadata } = await create(make.replicaSet(app, REPLICAS), { namespace });
    const ownerReferences = [{ apiVersion, kind, name: app, uid: metadata.uid, controller: true }];
    for (let replica = 0; replica < REPLICAS; replica++) {
      const nodeName = nodes[(n + 7 * replica) % NODES];
      const pod = await create(make.pod(app, { nodeName }), { name: `${app}-${replica}`, namespace, ownerReferences });
      const status = { phase: 'Running', ...make.READY };
      ok(await api.mergePatch(call, refOf(pod), { status }, { subresource: 'status' }));
    }
  });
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

const plane = await useControlPlane({
  flags: {
    'kube-apiserver': ['--enable-priority-and-fairness=false'],
    'kube-controller-manager': ['--controllers=replicaset,daemonset,disruption,nodelifecycle'],
  },
  seed: (servers) => measured(`create ${NODES} nodes and ${PODS} pods`, () => seed(servers)),
});
const { api, call } = plane;

/** Waits until a field in the statuses of all objects of a kind adds up to `total`. */
async function untilSum(kind: KubeKind, field: string, total: number): Promise<void> {
  const isReached = async () => {
    const { objects } = ok(await listFacts(api, call, kind, {}, ({ status }) => [Number(Object(status)[field] ?? 0)]));
    return objects.reduce((a, b) => a + b, 0) === total;
  };
  await plane.until(`${field} is ${total}`, isReached, { withinMs: HOUR_MS, everyMs: 3_000 });
}

await untilSum({ apiVersion: 'apps/v1', kind: 'DaemonSet' }, 'numberReady', NODES);
await untilSum(make.BUDGET, 'disruptionsAllowed', apps.length * MAY_BE_DOWN);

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

it('the nodes are drained in batches, and no budget is broken at any moment', { timeout: 3 * HOUR_MS }, async () => {
  const keelson = await keelsonFor(plane, nodes, {
    upgrade: { maxUnavailable: AT_ONCE },
    concurrency: { hosts: AT_ONCE },
    timeouts: { drain: '30m' },
  });
  const fewest = await watchFewestReady(plane);
  let [drained, mostCordoned] = [0, 0];
  await measured(`drain ${DRAINED} nodes, ${AT_ONCE} at a time`, () =>
    keelson.drain(nodes.slice(0, DRAINED), async (node) => {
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
  expect({ drained, mostCordoned }).toEqual({ drained: DRAINED, mostCordoned: AT_ONCE });
  expect(await plane.list(make.NODE, { fields: 'spec.unschedulable=true' })).toEqual([]);
  const ready = await listFacts(api, call, make.POD, {}, (pod) =>
    pod.metadata.namespace?.startsWith('team-') === true && make.serves(pod as make.Pod) ? [1] : [],
  );
  expect(ok(ready).objects).toHaveLength(PODS);
});
