import { expect, it } from 'vitest';
import { RESTARTED_FOR } from '../../../src/facts/kube-trust.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { onePass } from '../sim/rotation.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const shape: Shape = { ...shapeOf('stacked-1+1', 'preinstalled'), changed: ['monitoring and add-ons'] };
const keys = ['kubernetes-ca', 'service-account'] as const;
const metricsServer = { apiVersion: 'apps/v1', kind: 'Deployment', namespace: 'kube-system', name: 'metrics-server' };
const flannel = { apiVersion: 'apps/v1', kind: 'DaemonSet', namespace: 'kube-flannel', name: 'kube-flannel-ds' };

function markOf(sim: SimCluster, ref: typeof flannel): string | undefined {
  return sim.kube.stores()[0]?.find(ref)?.metadata.annotations?.[RESTARTED_FOR];
}

/** Plays the Deployment controller for metrics-server. */
function setReady(sim: SimCluster, ready: number): void {
  const [store] = sim.kube.stores();
  const found = store?.find(metricsServer) ?? expect.fail('there is no metrics-server');
  const counts = { replicas: 1, updatedReplicas: 1, readyReplicas: ready, availableReplicas: ready };
  store?.put({ ...found, status: { observedGeneration: found.metadata.generation ?? 1, ...counts } }, 'controller');
}

// metrics-server is not ready for a while after the only API server or its kubelet has restarted.
it('an add-on that becomes ready while the other pods restart is restarted too, in both passes', async () => {
  const sim = await runningCluster(shape, 1);
  for (const pass of ['trust', 'issue']) {
    const before = markOf(sim, flannel);
    const onCall = () => setReady(sim, markOf(sim, flannel) === before ? 0 : 1);
    expect(describeApplied(await onePass(sim, shape, { keys, onCall })), pass).toBe('done');
    expect(markOf(sim, metricsServer), pass).toBe(markOf(sim, flannel));
    expect(markOf(sim, metricsServer), pass).not.toBe(before);
  }
});
