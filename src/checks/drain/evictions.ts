import type { PodBudget } from '../../facts/upgrade/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { selects } from '../../model/label-selector.ts';
import { isDnsBudget } from '../../render/dns.ts';
import { liveNodeNamed } from '../../state/cluster-view.ts';
import { isInMaintenance } from '../../state/nodes/cordoned.ts';
import { hasNoController, isAccepted, mayBeBound, podName } from '../../state/nodes/leaving-pods.ts';
import { joinWords, plural } from '../text.ts';
import type { DrainInput, LeavingPod } from './types.ts';

/** Finds pods that would block the drain of their node, or would lose data when they are evicted. */
export function evictions(input: DrainInput): readonly Finding[] {
  const { view, purpose, leaving } = input;
  // When a node is being removed, pods without a controller are not reported here, because the drain step itself refuses to evict them.
  const strict = purpose === 'removal' ? [] : leaving.filter((pod) => !isAccepted(view, pod));
  return [...alone(strict), ...held(input), ...pinnedToCordoned(input), ...localData(leaving)];
}

function alone(leaving: readonly LeavingPod[]): Finding[] {
  return [...Map.groupBy(leaving.filter(hasNoController), ({ host }) => host)].map(([host, pods]) =>
    finding(
      'drain.alone',
      'error',
      `no controller would recreate these pods of ${host}: ${joinWords(pods.map(podName))}`,
      {
        host,
      },
    ),
  );
}

const WITH_ROOM =
  'Add a replica to the workload, or let the PodDisruptionBudget allow one eviction. If a Kubernetes operator relaxes the budget when the node is cordoned, list the budget in spec.upgrade.accept. Then run the same command again.';
const ONE_BUDGET = 'Change the selector of one of them, so that each pod has a single PodDisruptionBudget.';

function held({ view, purpose, leaving, workloads }: DrainInput): Finding[] {
  // keelson's own PodDisruptionBudget for CoreDNS is ignored, because keelson does not let it block a drain.
  const budgets = Map.groupBy(
    workloads.budgets.filter((budget) => !isDnsBudget(budget)),
    ({ namespace }) => namespace,
  );
  // When a node is being removed, a blocking PodDisruptionBudget is only a warning. `apply` does its other work first and drains the node last. That drain
  // waits until the budget allows the evictions.
  const blocking = purpose === 'removal' ? 'warning' : 'error';
  const found: Finding[] = [];
  const byBudget = new Map<PodBudget, LeavingPod[]>();
  // Pods that have not started yet are skipped, because the API evicts them regardless of their PodDisruptionBudget.
  for (const pod of leaving.filter(({ runs }) => runs)) {
    const own = (budgets.get(pod.namespace) ?? []).filter(
      ({ selector }) => selector !== null && selects(selector, pod.labels),
    );
    const [budget, ...more] = own;
    if (budget === undefined) continue;
    if (more.length > 0) {
      const names = joinWords(own.map(({ name }) => name));
      const message = `${podName(pod)} on ${pod.host} can never be evicted, because it has several PodDisruptionBudgets: ${names}`;
      found.push(finding('drain.budget', blocking, message, { host: pod.host, action: ONE_BUDGET }));
    } else if (budget.disruptionsAllowed === 0 && (pod.ready || !budget.letsUnreadyGo)) {
      byBudget.set(budget, [...(byBudget.get(budget) ?? []), pod]);
    }
  }
  for (const [budget, pods] of byBudget) {
    if (isAccepted(view, budget)) continue;
    const { namespace, name, expectedPods, desiredHealthy, isManaged } = budget;
    const isForEver = expectedPods <= desiredHealthy;
    const why = isForEver
      ? `it requires ${desiredHealthy} of its ${expectedPods} pods to be healthy`
      : 'some of its pods are not ready';
    const places = joinWords(pods.map((pod) => `${pod.name} on ${pod.host}`));
    const message = `PodDisruptionBudget ${namespace}/${name} allows no eviction, because ${why}: ${places}`;
    const [host, ...others] = new Set(pods.map((pod) => pod.host));
    const details = { action: WITH_ROOM, ...(host === undefined || others.length > 0 ? {} : { host }) };
    // A PodDisruptionBudget that a Kubernetes operator owns (`isManaged`) causes only a warning. The operator usually relaxes the budget once the node is
    // cordoned, for example for a database primary.
    found.push(finding('drain.budget', isForEver && isManaged !== true ? blocking : 'warning', message, details));
  }
  return found;
}

/** Finds pods that can run only on a node that somebody else has cordoned. keelson keeps that cordon, so such a pod stays down. */
function pinnedToCordoned({ view, purpose, leaving }: DrainInput): Finding[] {
  const pinned = leaving.filter(
    (pod) =>
      purpose !== 'removal' &&
      mayBeBound(pod) &&
      liveNodeNamed(view, pod.node)?.unschedulable === true &&
      !isInMaintenance(view, pod.host),
  );
  return [...Map.groupBy(pinned, ({ host }) => host)].map(([host, pods]) => {
    const message = `${host} was cordoned by somebody else, so keelson will not uncordon it after the drain. These pods may be unable to run on another node, and would then stay down: ${joinWords(pods.map(podName))}`;
    return finding('drain.worse-off', 'warning', message, {
      host,
      action: `Uncordon ${host} first, so that the pods can return to it. Or leave it out with --except ${host}.`,
    });
  });
}

function localData(leaving: readonly LeavingPod[]): Finding[] {
  const pods = leaving.filter((pod) => pod.hasEmptyDir && !hasNoController(pod));
  if (pods.length === 0) return [];
  const places = joinWords(pods.map((pod) => `${podName(pod)} on ${pod.host}`));
  const lose = pods.length === 1 ? 'loses' : 'lose';
  return [
    finding(
      'drain.local-data',
      'warning',
      `${plural(pods.length, 'pod')} ${lose} the data in emptyDir volumes: ${places}`,
    ),
  ];
}
