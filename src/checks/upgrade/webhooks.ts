import type { PlacedPod, PodWebhook, Workloads } from '../../facts/upgrade/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { selects } from '../../model/label-selector.ts';
import { mustLeave } from '../../state/leaving-pods.ts';
import { hasBegun } from '../../state/upgrade.ts';
import { leavingPods } from './drains.ts';
import type { UpgradeCheck } from './types.ts';

/**
 * Finds admission webhooks that have no ready pod, or whose pods are all on one node. While that node is drained, the API server cannot create pods that need
 * the webhook. This includes the webhook's own new pods, unless its selectors exclude them.
 */
export const webhooks: UpgradeCheck = (input) => {
  const { workloads } = input.facts;
  if (workloads === 'not-asked' || 'unread' in workloads) return [];
  const leaving = leavingPods(input, workloads);
  return workloads.webhooks.flatMap((hook): Finding[] => {
    const asking = leaving.filter((pod) => isAsked(hook, pod, workloads));
    const { namespace, name } = hook.service;
    const title = `webhook ${hook.name} of ${hook.from}`;
    const backends = backendsOf(hook, workloads);
    const [first] = backends;
    if (first === undefined) {
      if (asking.length === 0) return [];
      const message = `${title} refuses every new pod: the Service ${namespace}/${name} has no pod that is ready`;
      const action = 'Repair the pods of the webhook, or delete its configuration. Then run the same command again.';
      return [
        finding(
          'upgrade.webhook',
          hook.hasConditions || hasBegun(input.view, input.change) ? 'warning' : 'error',
          message,
          { action },
        ),
      ];
    }
    const nodes = new Set(backends.map(({ node }) => node));
    const host = leaving.find(({ node }) => node === first.node)?.host;
    if (nodes.size > 1 || host === undefined || !backends.every(mustLeave)) return [];
    const needsItself = !hook.hasConditions && backends.some((pod) => isAsked(hook, pod, workloads));
    if (!needsItself && asking.length === 0) return [];
    const message = needsItself
      ? `${title} has to agree to its own new pods, and all present ones are on ${host}: once they have left, no pod is created any more`
      : `${title} has all its pods on ${host}: while they move, no other pod is created`;
    return [finding('upgrade.webhook', needsItself ? 'error' : 'warning', message, { host })];
  });
};

function isAsked(
  { namespaceSelector, objectSelector }: PodWebhook,
  pod: PlacedPod,
  { namespaces }: Workloads,
): boolean {
  return selects(namespaceSelector, namespaces.get(pod.namespace) ?? {}) && selects(objectSelector, pod.labels);
}

function backendsOf({ service: { namespace, selector } }: PodWebhook, { pods }: Workloads): readonly PlacedPod[] {
  if (selector === null) return [];
  return pods.filter(
    (pod) => pod.namespace === namespace && pod.ready && selects({ matchLabels: selector }, pod.labels),
  );
}
