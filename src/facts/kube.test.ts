import { expect, it } from 'vitest';
import { runningCluster } from '../../test/scenarios/sim/founded.ts';
import { configOf, policy, shapeOf, subjectOf } from '../../test/scenarios/sim/world.ts';
import { makePlan } from '../operations/run/run.ts';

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
