import { readBackends, readNamespaceLabels, readPodWebhooks, readReplicas } from '../../facts/upgrade/node-pods.ts';
import type { PlacedPod, PodWebhook } from '../../facts/upgrade/types.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { whyIncomplete } from '../../state/nodes/awaited-pods.ts';
import { admits, serves, webhookTitle } from '../../state/nodes/pod-webhooks.ts';

/** Finds the admission webhooks whose backends are among `pods`, and maps each webhook to one of its backend pods. A pod that is not ready yet counts too. */
export async function servedWebhooks(
  kube: KubeApi,
  call: KubeCall,
  pods: readonly PlacedPod[],
): Promise<ReadonlyMap<PodWebhook, PlacedPod>> {
  const hooks = pods.length === 0 ? [] : await readPodWebhooks(kube, call);
  return new Map(
    hooks.flatMap((hook) =>
      pods.filter((pod) => serves(hook, { ...pod, ready: true })).map((pod) => [hook, pod] as const),
    ),
  );
}

/**
 * Returns the admission webhooks that some of these pods serve, and that are also called when their own pods are created. After the last ready pod of such a
 * webhook has stopped, no replacement can be created.
 */
export async function ownWebhooks(kube: KubeApi, call: KubeCall, pods: readonly PlacedPod[]): Promise<PodWebhook[]> {
  const found: PodWebhook[] = [];
  for (const [hook, pod] of await servedWebhooks(kube, call, pods))
    if (!hook.hasConditions && admits(hook, pod, await readNamespaceLabels(kube, call, pod.namespace)))
      found.push(hook);
  return found;
}

/** Returns the pods among `leaving` that must stay for now, so that each webhook keeps a ready pod. The keys are uids, and the values are the reasons. */
export async function lastPods(
  kube: KubeApi,
  call: KubeCall,
  hooks: readonly PodWebhook[],
  leaving: readonly PlacedPod[],
): Promise<ReadonlyMap<string, string>> {
  const kept = new Map<string, string>();
  for (const hook of hooks) {
    const last = leaving.findLast((pod) => serves(hook, pod));
    if (last === undefined) continue;
    const others = (await readBackends(kube, call, hook)).filter(({ uid }) => !leaving.some((pod) => pod.uid === uid));
    if (others.some((pod) => serves(hook, pod))) continue;
    const why = last.owner === undefined ? null : whyIncomplete(await readReplicas(kube, call, last.owner, last.node));
    kept.set(last.uid, `it is the last ready pod of ${webhookTitle(hook)}${why === null ? '' : `, and ${why}`}`);
  }
  return kept;
}
