import type { PlacedPod, PodWebhook } from '../../facts/upgrade/types.ts';
import { selects } from '../../model/label-selector.ts';

/** Whether the pod is behind the webhook's Service, and gets its requests. */
export function serves({ service: { namespace, selector } }: PodWebhook, pod: PlacedPod): boolean {
  const isSelected = selector !== null && pod.namespace === namespace && selects({ matchLabels: selector }, pod.labels);
  return isSelected && pod.ready && pod.endsBy === null;
}

/** Whether the admission webhook would be called for a replacement of this pod. `namespace` has the labels of the pod's namespace. */
export function admits(hook: PodWebhook, pod: PlacedPod, namespace: PlacedPod['labels']): boolean {
  return selects(hook.namespaceSelector, namespace) && selects(hook.objectSelector, pod.labels);
}

export function webhookTitle({ name, from }: PodWebhook): string {
  return `webhook ${name} of ${from}`;
}
