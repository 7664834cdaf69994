import { replacedAt, signerOf } from '../../desired/key-rotation.ts';
import {
  CLUSTER_INFO,
  EXTENSION_TRUST,
  KUBEADM_CONFIG,
  LAST_ROTATION,
  readOldTokens,
  runningPods,
} from '../../facts/kube-trust.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { joinWords } from '../../model/text.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { lastRotationOf } from '../../state/keys/cluster-trust.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { deletePods, mustPatch, restartPods } from './restart-pods.ts';
import { awaitNamespaces } from './trust-published.ts';

/**
 * Removes the remains of retired keys from the cluster's objects, such as ServiceAccount tokens that an old key has signed. A restore brings such remains back
 * if the backup was made before the end of a key rotation.
 */
export const formerKeysCleared = defineStep({
  kind: 'former-keys-cleared',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'disruptive',
  attempts: 3,
  settleMs: 5_000,
  stops: () => [],
  title: () => 'take dropped keys out of the cluster’s objects',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) => {
    const [cluster, last] = [liveCluster(view), lastRotationOf(view)];
    // `isOld` means that the cluster's objects date from before the last key rotation. While no API server answers, `cluster` is null and the objects cannot be
    // read. In that case they count as old only if the cluster is being rebuilt from a backup (`seed`).
    const isOld =
      last !== null && (cluster === null ? view.desired.cluster.seed !== null : (cluster.lastRotation ?? '') < last);
    if (!isOld) return { is: 'satisfied' };
    return verdictFor(
      [
        { summary: `remove ConfigMap kube-system/${EXTENSION_TRUST.name}, which API servers write again` },
        { summary: 'give new tokens to Secrets whose tokens no longer work' },
        ...(hasFormerCa(view)
          ? [{ summary: 'restart the pods of kube-proxy, CoreDNS, the pod network and add-ons, with the current CA' }]
          : []),
      ],
      hasFormerCa(view) ? 'disruptive' : 'safe',
    );
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const secrets = await readOldTokens(ctx.kube, call, signerOf(view.desired, 'service-account'));
    const removed = await ctx.kube.remove(call, EXTENSION_TRUST);
    if (secrets === null || removed.is === 'refused')
      throw new KeelsonError(
        'kube.refused',
        'the API server refused to list the ServiceAccount token Secrets, or to delete the ConfigMap kube-system/extension-apiserver-authentication',
        {
          action:
            'Check that the API server is ready, and that no admission policy refuses this. Then run the same command again.',
          host: call.on,
        },
      );
    for (const secret of secrets) await mustPatch(ctx, call, secret, { data: { token: null } });
    if (hasFormerCa(view)) await restartClients(ctx, view, call);
    await recordCleared(ctx, view);
  },
});

/** Whether the cluster's objects, as restored from a backup, are older than the current Kubernetes CA. */
function hasFormerCa(view: View): boolean {
  return (liveCluster(view)?.lastRotation ?? '') < replacedAt(view.desired, 'kubernetes-ca');
}

/** Restarts the system pods after a restore. They started before the controller manager published the current CA, and most read the CA only once. */
async function restartClients(ctx: StepContext, view: View, call: KubeCall): Promise<void> {
  await awaitNamespaces(ctx, view, call);
  const published = ctx.clock.now().toISOString();
  const workloads = liveCluster(view)?.trust?.workloads.map(({ ref }) => ref) ?? [];
  // DaemonSets come first, because Deployments need the pod network and Services. All DaemonSets restart together, because one may wait for a webhook that
  // needs another DaemonSet.
  const daemonSets = workloads.filter(({ kind }) => kind === 'DaemonSet');
  await Promise.all(daemonSets.map((ref) => deletePods(ctx, call, ref)));
  for (const ref of workloads.filter(({ kind }) => kind !== 'DaemonSet'))
    await restartPods(ctx, call, ref, published).catch((error: unknown) => {
      // An unfinished rollout is only logged, because a restored cluster may have too few machines for all replicas.
      if (!(error instanceof KeelsonError) || error.code !== 'kube.component-down') throw error;
      ctx.note(error.message, 'important');
    });
  const others =
    (await runningPods(ctx.kube, call))?.filter((pod) => pod.hasCa && pod.startedAt < Date.parse(published) - 1000) ??
    [];
  if (others.length > 0)
    ctx.note(
      `these pods may trust only the old CA; restart those that use the API: ${joinWords(
        others.map(({ name }) => name),
        10,
      )}`,
      'important',
    );
}

/**
 * Records in an annotation that the cluster's objects no longer contain old keys. The record covers the key rotation that began at `begunAt`, and all earlier
 * rotations.
 */
export async function recordCleared(ctx: StepContext, view: View, begunAt = ''): Promise<void> {
  const cluster = liveCluster(view);
  if (cluster === null) return retryWhenApiReady(ctx, view);
  const last = [begunAt, lastRotationOf(view) ?? ''].toSorted().at(-1);
  const patch = { metadata: { annotations: { [LAST_ROTATION]: last } } };
  for (const ref of [KUBEADM_CONFIG, CLUSTER_INFO])
    await mustPatch(ctx, { on: cluster.through, signal: ctx.signal }, ref, patch);
}
