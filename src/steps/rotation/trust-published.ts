import { isAddonName } from '../../config/fields/addons.ts';
import { podTrust } from '../../desired/company-ca.ts';
import { rotates } from '../../desired/key-rotation.ts';
import { CLUSTER_INFO, EXTENSION_TRUST, readPodTrust, TRUSTED_SINCE } from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { restartMark, trustLacks } from '../../state/keys/cluster-trust.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { defineStep, type StepVerdict } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { mustPatch, restartPods } from './restart-pods.ts';

/** How long to wait until the CAs are published. A controller manager first needs some seconds to become the leader, and then writes to every namespace. */
const PUBLISHED = { withinMs: 300_000, everyMs: 1_000, mayStop: true };

/**
 * Updates the CAs and the tokens in the cluster's objects for the current pass of a rotation. Restarts the pods of kubeadm's add-ons and of the pod network,
 * because most programs read their ca.crt only when they start.
 */
export const trustPublished = defineStep({
  kind: 'trust-published',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'disruptive',
  attempts: 2,
  // API servers publish their CAs at least once a minute, so 90 s is long enough to wait for that.
  settleMs: 90_000,
  stops: () => [],
  title: () => 'give pods and extension API servers the cluster’s current keys',
  reads: () => ['kube', 'vault'],
  judge: (_params, view): StepVerdict => {
    const lacks = trustLacks(view);
    const restarts = lacks === null ? restartMark(view) !== null : lacks.workloads.length > 0;
    const hasClients = view.desired.addons.some(({ entry }) => isAddonName(entry) && entry !== 'node-local-dns');
    const owners = hasClients
      ? 'kube-proxy, CoreDNS, the pod network and add-ons'
      : 'kube-proxy, CoreDNS and the pod network';
    const summaries = [
      ...((lacks?.pods ?? rotates(view.desired, 'kubernetes-ca'))
        ? ['wait until all namespaces have the CAs for pods']
        : []),
      ...(lacks?.extensions === 'many'
        ? [`remove ConfigMap kube-system/${EXTENSION_TRUST.name}, which API servers write again`]
        : []),
      ...(lacks === null || lacks.extensions === 'few' ? ['wait until extension API servers have the CAs'] : []),
      ...(restarts ? [`restart the pods of ${owners}, one after the other`] : []),
      ...(lacks?.tokens ?? []).map(({ namespace, name }) => `give Secret ${namespace}/${name} a new token`),
    ];
    if (summaries.length === 0) return { is: 'satisfied' };
    const changes = summaries.map((summary) => ({ summary }));
    // An add-on that is down is left out, and may be up again when the others have restarted.
    const needsApply = lacks !== null && restarts;
    return { is: 'needed', changes, risk: restarts ? 'disruptive' : 'safe', needsApply };
  },
  apply: async (_params, ctx, view) => {
    const [cluster, lacks, mark] = [liveCluster(view), trustLacks(view), restartMark(view)];
    if (cluster === null || lacks === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    if (lacks.pods) await awaitNamespaces(ctx, view, call);
    if (lacks.extensions === 'many') await ctx.kube.remove(call, EXTENSION_TRUST);
    // The token is removed from each Secret, so that the controller manager writes a new one.
    for (const secret of lacks.tokens) await mustPatch(ctx, call, secret, { data: { token: null } });
    if (mark === null || lacks.workloads.length === 0) return;
    const isFirst = cluster.trust?.workloads.length === lacks.workloads.length;
    if (view.desired.keyRotation?.pass === 'trust' && isFirst) {
      const annotations = { [TRUSTED_SINCE]: ctx.clock.now().toISOString() };
      await mustPatch(ctx, call, CLUSTER_INFO, { metadata: { annotations } });
    }
    for (const workload of lacks.workloads) await restartPods(ctx, call, workload, mark);
  },
});

export async function awaitNamespaces(ctx: StepContext, { desired }: View, call: KubeCall): Promise<void> {
  ctx.note('waiting for the controller manager');
  const late = await waitUntil(ctx, PUBLISHED, async () => {
    const texts = await readPodTrust(ctx.kube, call);
    const isDone = texts?.every((cas) => cas === podTrust(desired)) === true;
    return isDone ? null : 'ConfigMap kube-root-ca.crt has other CAs in some namespaces';
  });
  if (late !== null)
    throw new KeelsonError(
      'rotate.not-proved',
      `the controller manager has not published the current Kubernetes CA certificates to all namespaces: ${late}`,
    );
}
