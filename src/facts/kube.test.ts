import { expect, it } from 'vitest';
import { runningCluster } from '../../test/scenarios/sim/founded.ts';
import { configOf, policy, shapeOf, subjectOf } from '../../test/scenarios/sim/world.ts';
import { makePlan } from '../operations/run/run.ts';
import type { KubeApi, KubeRef } from '../ports/kube-api.ts';
import { liveCluster } from '../state/cluster-view.ts';
import { gatherWorkloads } from './upgrade/gather.ts';

it('lists the pods of machines that leave, and not those of nodes that cluster.yaml never had', async () => {
  const sim = await runningCluster(shapeOf('stacked-1+3', 'preinstalled'), 1);
  for (const name of ['auto-0', 'auto-1'])
    sim.kube
      .stores()[0]
      ?.put({ apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: {}, status: {} }, 'autoscaler');
  const to = shapeOf('stacked-1+3-worker-0-worker-2', 'preinstalled');
  sim.reconfigure(configOf(to));
  const { ports } = sim.process();
  const { signal } = new AbortController();
  const { view } = await sim.clock.drive(makePlan(subjectOf(to), ports, { kind: 'apply' }, signal, policy));
  const cluster = view.facts.kube.is === 'known' ? view.facts.kube.value.cluster : null;
  expect([...(cluster?.nodes.keys() ?? [])]).toContain('auto-0');
  expect([...(cluster?.pods.keys() ?? [])].toSorted()).toEqual(['worker-0', 'worker-2']);
});

/** Reads a cluster of three control planes. `change` returns the calls that differ from those of a healthy API. */
async function readWith(change: (kube: KubeApi) => Partial<KubeApi>) {
  const shape = shapeOf('stacked-3+0', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const { ports } = sim.process();
  const kube = { ...ports.kube, ...change(ports.kube) };
  const { signal } = new AbortController();
  const { view } = await sim.clock.drive(
    makePlan(subjectOf(shape), { ...ports, kube }, { kind: 'apply' }, signal, policy),
  );
  return { cluster: liveCluster(view), workloads: await sim.clock.drive(gatherWorkloads(view, kube, signal)) };
}

const REFUSED = { is: 'refused', status: 500, reason: '', message: 'etcdserver: leader changed' } as const;

it.each(['ConfigMap', 'Lease'])('does not take a %s that one API server refuses for absent', async (kind) => {
  const isRefused = (ref: KubeRef) => ref.kind === kind && ['kube-proxy', 'kube-scheduler'].includes(ref.name);
  const { cluster } = await readWith((kube) => ({
    get: async (call, ref) => (call.on === 'cp-0' && isRefused(ref) ? REFUSED : kube.get(call, ref)),
  }));
  expect(cluster?.through).toBe('cp-1');
});

it('asks the next API server for the pods that the checks before a drain need', async () => {
  const { workloads } = await readWith((kube) => ({
    list: async (call, kind, query) =>
      call.on === 'cp-0' && kind.kind === 'Pod' && query.namespace === undefined
        ? REFUSED
        : kube.list(call, kind, query),
  }));
  expect(workloads).toHaveProperty('pods');
});
