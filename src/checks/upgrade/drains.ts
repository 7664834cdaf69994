import type { PlacedPod, PodBudget, Workloads } from '../../facts/upgrade/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { selects } from '../../model/label-selector.ts';
import { isDnsBudget } from '../../render/dns.ts';
import { isAlone, mustLeave, podName } from '../../state/leaving-pods.ts';
import { isDrained } from '../../state/upgrade.ts';
import { list, plural } from '../text.ts';
import type { UpgradeCheck, UpgradeInput } from './types.ts';

/** A pod that will be evicted, because its node is drained for an upgrade to another minor version. */
export type LeavingPod = PlacedPod & { host: HostId };

export function leavingPods({ view, change }: UpgradeInput, { pods }: Workloads): readonly LeavingPod[] {
  const drained = view.desired.nodes.filter(({ host }) => isDrained(view, host, change.to));
  const hosts = new Map(drained.map(({ name, host }) => [name, host]));
  return pods.flatMap((pod) => {
    const host = hosts.get(pod.node);
    return host === undefined || !mustLeave(pod) ? [] : [{ ...pod, host }];
  });
}

/** Finds pods that would block the drain of their node, or would lose data when they are evicted. */
export const drains: UpgradeCheck = (input) => {
  const { workloads } = input.facts;
  if (workloads === 'not-asked') return [];
  if ('unread' in workloads) {
    const message = `drains and webhooks are not checked, because ${workloads.unread}`;
    return [finding('check.unknown', 'warning', message)];
  }
  const leaving = leavingPods(input, workloads);
  // keelson's own budget for CoreDNS gives way to a drain.
  const budgets = workloads.budgets.filter((budget) => !isDnsBudget(budget));
  return [...alone(leaving), ...held(leaving, budgets), ...localData(leaving)];
};

function alone(leaving: readonly LeavingPod[]): Finding[] {
  return [...Map.groupBy(leaving.filter(isAlone), ({ host }) => host)].map(([host, pods]) =>
    finding('drain.alone', 'error', `nothing would create these pods on ${host} again: ${list(pods.map(podName))}`, {
      host,
    }),
  );
}

const WITH_ROOM =
  'Add a replica to the workload, or let the PodDisruptionBudget allow one pod to be away. Then run the same command again.';
const ONE_BUDGET = 'Change the selector of one of them, so that each pod has a single PodDisruptionBudget.';

function held(leaving: readonly LeavingPod[], budgets: readonly PodBudget[]): Finding[] {
  const found: Finding[] = [];
  const byBudget = new Map<PodBudget, LeavingPod[]>();
  // Pods that have not started yet are skipped, because the API evicts them regardless of their PodDisruptionBudget.
  for (const pod of leaving.filter(({ runs }) => runs)) {
    const own = budgets.filter(
      ({ namespace, selector }) => namespace === pod.namespace && selector !== null && selects(selector, pod.labels),
    );
    const [budget, ...more] = own;
    if (budget === undefined) continue;
    if (more.length > 0) {
      const names = list(own.map(({ name }) => name));
      const message = `${podName(pod)} on ${pod.host} can never be evicted, because it has several PodDisruptionBudgets: ${names}`;
      found.push(finding('drain.budget', 'error', message, { host: pod.host, action: ONE_BUDGET }));
    } else if (budget.disruptionsAllowed === 0 && (pod.ready || !budget.letsUnreadyGo)) {
      byBudget.set(budget, [...(byBudget.get(budget) ?? []), pod]);
    }
  }
  for (const [{ namespace, name, expectedPods, desiredHealthy }, pods] of byBudget) {
    const isForEver = expectedPods <= desiredHealthy;
    const why = isForEver
      ? `it wants ${desiredHealthy} healthy, and there are ${expectedPods}`
      : 'some of its pods are not ready';
    const places = list(pods.map((pod) => `${pod.name} on ${pod.host}`));
    const message = `PodDisruptionBudget ${namespace}/${name} lets no pod leave, because ${why}: ${places}`;
    const [host, ...others] = new Set(pods.map((pod) => pod.host));
    const details = { action: WITH_ROOM, ...(host === undefined || others.length > 0 ? {} : { host }) };
    found.push(finding('drain.budget', isForEver ? 'error' : 'warning', message, details));
  }
  return found;
}

function localData(leaving: readonly LeavingPod[]): Finding[] {
  const pods = leaving.filter((pod) => pod.hasEmptyDir && !isAlone(pod));
  if (pods.length === 0) return [];
  const places = list(pods.map((pod) => `${podName(pod)} on ${pod.host}`));
  const lose = pods.length === 1 ? 'loses' : 'lose';
  return [
    finding(
      'drain.local-data',
      'warning',
      `${plural(pods.length, 'pod')} ${lose} what is in emptyDir volumes: ${places}`,
    ),
  ];
}
