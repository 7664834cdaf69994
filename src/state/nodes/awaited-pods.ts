import type { Replicas } from '../../facts/upgrade/node-pods.ts';
import type { PodOwner } from '../../facts/upgrade/types.ts';
import { parseJson } from '../../model/fields.ts';

/**
 * The annotation on a node that is being upgraded or rebooted. It lists the workloads that had ready pods there. The
 * node is not done while it has the annotation, so a later run waits for the same pods.
 */
export const AWAITED = 'keelson.dev/awaited';

/** A workload's ready pods, as recorded before a node's upgrade or reboot. keelson waits for them afterwards. */
export interface Awaited extends PodOwner {
  /** The names of its ready pods on that node. */
  pods: readonly string[];
  /** The number of its ready pods on all nodes. For a DaemonSet, only that node counts. */
  ready: number;
  /**
   * Set if the node gets new kubelet settings, labels or taints. This field is the only sign on the node that the change is unfinished.
   */
  purpose?: 'kubelet';
}

/** Returns the workloads that a Node's annotation `AWAITED` lists. Malformed entries are left out. */
export function awaitedIn(annotations: Readonly<Record<string, string>>): readonly Awaited[] {
  const found = parseJson(annotations[AWAITED] ?? '[]');
  return (Array.isArray(found) ? found : []).filter((entry): entry is Awaited => {
    const { apiVersion, kind, namespace, name, uid, pods, ready } = Object(entry);
    const isNamed = [apiVersion, kind, namespace, name, uid].every((text) => typeof text === 'string');
    return isNamed && Array.isArray(pods) && typeof ready === 'number';
  });
}

export function isAgent({ kind }: PodOwner): boolean {
  return kind === 'DaemonSet';
}

/**
 * Describes the ready pods that a workload lacks after a node's upgrade or reboot; null if it lacks none. `before` is the record of its ready pods from before
 * that work. Pods lost to a scale-down or to the workload's deletion do not count.
 * `before.pods` names the workload's pods on that node. Some workloads, such as StatefulSets, recreate pods under the same names. Once all the named pods are
 * ready again, nothing is lacking, even if one of the workload's pods on another node is not ready.
 */
export function lackOf(before: Awaited, now: Replicas): string | null {
  const { wanted, pods } = now;
  const ready = pods.filter(({ problem }) => problem === null).map(({ name }) => name);
  const needed = Math.min(before.ready, wanted ?? pods.length);
  if (ready.length >= needed || before.pods.every((name) => ready.includes(name))) return null;
  const title = `${before.kind} ${before.namespace}/${before.name}`;
  const why = whyIncomplete(now) ?? 'no new pod was created';
  return isAgent(before) ? `${title}: ${why}` : `${title} has ${ready.length} of ${needed} ready pods: ${why}`;
}

/** Returns why a controller lacks ready pods, if the cluster tells. */
export function whyIncomplete({ pods, refusal }: Replicas): string | null {
  const problem = pods.find((pod) => pod.problem !== null)?.problem ?? null;
  if (refusal === undefined) return problem;
  return `${problem === null ? 'no new pod was' : `${problem}, and a further pod was not`} created (${refusal})`;
}

/**
 * Returns a function that is polled to tell whether a workload's replacement pods have become ready. While other nodes are
 * drained, a workload on many nodes may never have all its pods ready at once. So it is enough that every pod which was starting
 * at one poll is ready at a later poll. If such a pod disappears first, the tracking starts again.
 */
export function startsWatch(before: Awaited): (now: Replicas) => boolean {
  let starting: readonly string[] | null = null;
  return ({ wanted, pods }) => {
    const isReady = new Map(pods.map(({ name, problem }) => [name, problem === null]));
    if (starting === null || starting.some((name) => !isReady.has(name)))
      starting = pods.length >= Math.min(before.ready, wanted ?? 0) ? [...isReady.keys()] : null;
    starting = starting?.filter((name) => isReady.get(name) !== true) ?? null;
    return starting?.length === 0;
  };
}
