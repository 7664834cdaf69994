import type { Workloads } from '../../facts/upgrade/types.ts';
import type { Unread } from '../../facts/upgrade/unread.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { mustLeave, stays } from '../../state/nodes/leaving-pods.ts';
import { evictions } from './evictions.ts';
import { withoutNode } from './no-node.ts';
import type { Drains } from './types.ts';
import { webhooks } from './webhooks.ts';

/** Returns the findings of the checks that run before every command that drains nodes. */
export function drainFindings(drains: Drains, workloads: Workloads | Unread): readonly Finding[] {
  if ('unread' in workloads)
    return [finding('check.unknown', 'warning', `drains and webhooks are not checked, because ${workloads.unread}`)];
  const leaving = workloads.pods.flatMap((pod) => {
    const host = drains.nodes.get(pod.node);
    // A rebuild waits for no pod that is down already.
    const counts = mustLeave(pod) && (drains.purpose !== 'rebuild' || pod.ready);
    return host === undefined || !counts || stays(drains.view, drains.purpose, pod) ? [] : [{ ...pod, host }];
  });
  const input = { ...drains, workloads, leaving };
  return [...evictions(input), ...webhooks(input), ...withoutNode(input)];
}
