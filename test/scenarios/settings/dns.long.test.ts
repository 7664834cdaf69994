import { expect, it } from 'vitest';
import { DNS } from '../../../src/facts/kube-dns.ts';
import { refOf } from '../../../src/facts/kube-refs.ts';
import { apply, preview } from '../../../src/operations/apply.ts';
import { DNS_BUDGET, DNS_LABELS } from '../../../src/render/dns.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { applyOnce, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { targetOf } from '../sim/target.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const budgetsOf = (sim: SimCluster) =>
  sim.kube
    .stores()[0]
    ?.all('PodDisruptionBudget')
    .map(({ metadata }) => metadata.name);

it('CoreDNS has a budget only while the cluster has a second node', async () => {
  const [one, two] = [shapeOf('stacked-1+0', 'preinstalled'), shapeOf('stacked-1+1', 'preinstalled')];
  expect(budgetsOf(await runningCluster(one, 1))).toEqual([]);
  const sim = await runningCluster(two, 1);
  expect(budgetsOf(sim)).toEqual(['keelson-coredns']);
  expect([await applyOnce(sim, one), budgetsOf(sim), await applyOnce(sim, one)]).toEqual(['done', [], 'nothing-to-do']);
});

it('a saved plan that lacks the budget runs without it, and the next apply creates it', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const changed: Shape = { ...shape, changed: ['people and namespaces'] };
  const { result } = await sim.clock.drive(preview(targetOf(sim, changed)));
  if (!result.ok) throw new Error('the plan is refused');
  sim.kube.stores()[0]?.remove(refOf(DNS_BUDGET));
  const shown: string[] = [];
  const report = await sim.clock.drive(
    apply(targetOf(sim, changed), {
      approved: result.plan,
      confirm: async () => true,
      plan: (one) => shown.push(...(one.result.ok ? one.result.plan.steps.map(({ kind }) => kind) : [])),
    }),
  );
  expect([report?.outcome, shown, budgetsOf(sim)]).toEqual(['done', result.plan.steps.map(({ kind }) => kind), []]);
  expect([await applyOnce(sim, changed), budgetsOf(sim)]).toEqual(['done', ['keelson-coredns']]);
});

it('an upgrade keeps the settings of CoreDNS, and keelson’s budget does not stop it', async () => {
  const shape = shapeOf('stacked-1+1', 'bundle');
  const sim = await runningCluster({ ...shape, version: 'v1.35.4' }, 1);
  const [store] = sim.kube.stores();
  const container = { name: 'coredns', resources: { limits: { memory: '300Mi' } } };
  const metadata = { labels: DNS_LABELS };
  const pod = { nodeSelector: { dns: 'yes' }, containers: [container] };
  const old = { ...pod, containers: [{ ...container, image: 'coredns:old' }] };
  const set = { replicas: 2, template: { metadata } };
  store?.mergePatch(DNS, { spec: { template: { metadata, spec: old } } });
  // The simulation runs pods only for a ReplicaSet. It places them on the worker alone, so their replacements wait while it is drained.
  const place = { name: 'coredns', namespace: 'kube-system' };
  store?.put({ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: place, spec: set }, 'controller');
  await sim.clock.advance(30_000);
  const newer = { ...shape, version: 'v1.36.3' };
  become(sim, newer);
  expect((await sim.clock.drive(preview(targetOf(sim, newer)))).unfit).toEqual([]);
  expect(await applyOnce(sim, newer)).toBe('done');
  expect(store?.find(DNS)?.spec).toEqual({ replicas: 2, template: { metadata, spec: pod } });
  expect([budgetsOf(sim), sim.check()]).toEqual([[DNS_BUDGET.metadata.name], []]);
});
