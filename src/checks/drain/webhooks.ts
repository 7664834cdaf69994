import type { PlacedPod, PodWebhook } from '../../facts/upgrade/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { admits, serves, webhookTitle } from '../../state/nodes/pod-webhooks.ts';
import { workersAtOnce } from '../../state/nodes/worker-budget.ts';
import { joinWords } from '../text.ts';
import type { DrainInput } from './types.ts';

/**
 * Finds admission webhooks that have no ready pod, or whose pods can all be evicted at once. While a webhook is down, the API server creates no pod that the
 * webhook must admit. This includes the webhook's own new pods, unless its selectors exclude them.
 */
export function webhooks(input: DrainInput): readonly Finding[] {
  return input.workloads.webhooks.flatMap((hook) => problemsOf(hook, input));
}

function problemsOf(hook: PodWebhook, { view, purpose, hasBegun, workloads, leaving }: DrainInput): readonly Finding[] {
  const isAsked = (pod: PlacedPod): boolean => admits(hook, pod, workloads.namespaces.get(pod.namespace) ?? {});
  const title = webhookTitle(hook);
  const backends = workloads.pods.filter((pod) => serves(hook, pod));
  if (backends.length === 0) {
    if (!leaving.some(isAsked)) return [];
    const { namespace, name } = hook.service;
    const message = `${title} refuses every new pod: the Service ${namespace}/${name} has no pod that is ready`;
    const action = 'Repair the pods of the webhook, or delete its configuration. Then run the same command again.';
    const severity = hook.hasConditions || hasBegun || purpose === 'removal' ? 'warning' : 'error';
    return [finding('upgrade.webhook', severity, message, { action })];
  }
  const moving = leaving.filter((pod) => serves(hook, pod));
  const [host, ...others] = new Set(moving.map((pod) => pod.host));
  if (host === undefined || moving.length < backends.length) return [];
  if (hook.hasConditions || !backends.some(isAsked)) {
    // Nodes with pods of the same webhook are drained one at a time, so a webhook goes down only if all its pods are on one node.
    if (others.length > 0 || !leaving.some(isAsked)) return [];
    const message = `${title} has all its pods on ${host}, which will be drained: until the webhook runs on another node, no other pod can be created if the webhook must admit it`;
    return [finding('upgrade.webhook', 'warning', message, { host })];
  }
  if (backends.length === 1) {
    const message = `${title} has its only pod on ${host}, and the API server also calls this webhook to admit its own new pods. Once that pod is evicted, neither its replacement nor any other pod that the webhook checks can be created`;
    return [finding('upgrade.webhook', 'error', message, { host })];
  }
  if (others.length >= workersAtOnce(view)) return [];
  const message = `${title} has all its pods on ${joinWords([host, ...others])}, which will be drained. The webhook must admit its own new pods, so one of its pods must always run. keelson therefore evicts them one at a time`;
  const action = 'Make sure that another node can run a pod of the webhook. Otherwise the drain fails.';
  return [finding('upgrade.webhook', 'warning', message, { action })];
}
