import { type RunningPod, readRunningPods } from '../../facts/running-pods.ts';
import type { KubeNodeFact, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Fields } from '../../model/fields.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import {
  exceeded,
  losesSysctl,
  matchesNode,
  mayRunOn,
  reachesVolumes,
  tolerates,
} from '../../state/nodes/admission.ts';
import { hasNoController, listed, mustLeave, podName } from '../../state/nodes/leaving-pods.ts';
import { taintText } from '../kubernetes/node/cordon.ts';
import { wantedLabels, wantedTaints } from '../kubernetes/node/node-settings.ts';
import type { Change, StepVerdict } from '../lib/types.ts';
import { nodeToDrain } from '../reboot/prepare-reboot.ts';
import { anyServer } from './any-server.ts';

/** Running pods that a change of their node would terminate, all for the same reason. */
export interface Displaced {
  pods: readonly RunningPod[];
  /** The reason, in words that follow "pods". */
  why: string;
  /** Whether a drain is of no use, because the pods that stay on a drained node are rejected too. */
  outlastsDrain?: boolean;
}

/** Returns the Node, unless its kubelet is silent. No drain can move that node's pods, and its repair must not wait for one. */
export function liveNode(view: View, on: HostId): KubeNodeFact | undefined {
  const fact = liveNodeNamed(view, desiredNode(view, on).name);
  return fact?.silent === false ? fact : undefined;
}

/** Returns the node's pods for a plan; null if they could not be read. A running step calls {@link displacedNow} instead, because pods move during a run. */
export function plannedPods(view: View, on: HostId): readonly RunningPod[] | null {
  const pods = liveCluster(view)?.running?.get(desiredNode(view, on).name);
  return pods === undefined ? [] : pods;
}

/** Returns the `NoExecute` taints that the node is about to get. */
export function evictingTaints(view: View, on: HostId): KubeNodeFact['taints'] {
  const present = liveNode(view, on)?.taints.map(taintText);
  return desiredNode(view, on).taints.filter(
    (taint) => taint.effect === 'NoExecute' && present?.includes(taintText(taint)) === false,
  );
}

/** Returns the pods that the node's new labels and taints displace. A pod survives the loss of a label only until the kubelet next starts, or until it is replaced. */
export function displacedBySettings(view: View, on: HostId, pods: readonly RunningPod[]): readonly Displaced[] {
  const fact = pods.length === 0 ? undefined : liveNode(view, on);
  if (fact === undefined) return [];
  const node = desiredNode(view, on);
  const labels = wantedLabels(node, fact);
  const losing = (fits: typeof matchesNode) =>
    pods.filter((pod) => fits(pod, node.name, fact.labels) && !fits(pod, node.name, labels));
  return [
    { why: 'do not match the new labels', pods: losing(matchesNode) },
    { why: 'have a volume that does not match the new labels', pods: losing(reachesVolumes) },
    ...evictingTaints(view, on).map((taint) => ({
      why: `do not tolerate ${taintText(taint)}`,
      pods: pods.filter((pod) => !tolerates(pod, taint)),
    })),
  ].filter((one) => one.pods.length > 0);
}

/** Returns the pods that the kubelet may reject when it starts with the settings `next`. The node has its new labels and taints by then. */
export function displacedByKubelet(
  view: View,
  on: HostId,
  all: readonly RunningPod[],
  { present, next }: { present: Fields; next: Fields },
): readonly Displaced[] {
  const [node, fact] = [desiredNode(view, on), liveNode(view, on)];
  if (fact === undefined) return [];
  const [labels, gone] = [wantedLabels(node, fact), displacedBySettings(view, on, all).flatMap((one) => one.pods)];
  const pods = all.filter((pod) => !gone.includes(pod));
  const staying = pods.filter((pod) => !isEvicted(pod));
  const forbidden = pods.filter((pod) => losesSysctl(pod, present, next));
  return [
    { why: 'do not match the node’s labels', pods: unmatched(pods, node.name, labels) },
    { why: 'set a sysctl that is no longer allowed', pods: forbidden, outlastsDrain: !forbidden.every(isEvicted) },
    ...exceeded(pods, fact, next).map((name) => {
      const outlastsDrain = exceeded(staying, fact, next).includes(name);
      const asking = pods.filter((pod) => isEvicted(pod) !== outlastsDrain && pod.requests.get(name) !== 0);
      return { why: `exceed the node’s allocatable ${name}`, pods: asking, outlastsDrain };
    }),
  ].filter((one) => one.pods.length > 0);
}

function unmatched(pods: readonly RunningPod[], name: string, labels: KubeNodeFact['labels']): readonly RunningPod[] {
  return pods.filter((pod) => mustLeave(pod) && !matchesNode(pod, name, labels));
}

/**
 * Blocks a step that restarts a working kubelet with unchanged settings, if the node has lost a label that its pods need; otherwise null. Repairs do not ask:
 * their kubelet is down or cut off, so no pod can be moved before it starts.
 */
export function blockedRestart(view: View, on: HostId): StepVerdict | null {
  const [node, pods, waits] = [liveNode(view, on), plannedPods(view, on), 'with-dependants' as const];
  // Stolen keys must be replaced, even if pods fail.
  if (node === undefined || view.desired.keyRotation?.stolen === true) return null;
  if (pods === null)
    return {
      is: 'blocked',
      waits,
      finding: refusal('safety.unknown-fact', `the kubelet of ${on} must restart, but its pods could not be read`, on),
    };
  const finding = terminated(view, on, pods);
  return finding === null ? null : { is: 'blocked', waits, finding };
}

/** Asks the question of {@link blockedRestart} again just before the restart, because pods and labels change during a run. */
export async function mustKeepPods(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (liveNode(view, on) === undefined || view.desired.keyRotation?.stolen === true) return;
  const pods = await anyServer(ctx, view, on)((call) => readRunningPods(ctx.kube, call, desiredNode(view, on).name));
  const found = terminated(view, on, pods);
  if (found !== null) throw new KeelsonError(found.code, found.message, { host: on, action: found.action });
}

function terminated(view: View, on: HostId, pods: readonly RunningPod[]): Finding | null {
  const node = liveNode(view, on);
  const lost = node === undefined ? [] : unmatched(pods, desiredNode(view, on).name, node.labels).map(podName);
  if (lost.length === 0) return null;
  const message = `the kubelet of ${on} must restart, and would terminate pods that do not match its labels: ${listed(lost, 10)}`;
  const action = `Give the node its label again, or move these pods, for example with keelson reboot ${on}.`;
  return { ...refusal('drain.stranded', message, on), action };
}

function isEvicted(pod: RunningPod): boolean {
  return mustLeave(pod) && !hasNoController(pod);
}

/** A DaemonSet's pod needs no drain: its controller removes it from a node that no longer suits it. */
export function needsDrain(displaced: readonly Displaced[]): boolean {
  return displaced.some(({ pods }) => pods.some(isEvicted));
}

/** Returns the plan's lines about the drain. `mayDrain` says that the step can decide only when it runs. */
export function drainChanges(displaced: readonly Displaced[], drains: boolean, mayDrain: boolean): readonly Change[] {
  const how = drains ? ', and uncordon it afterwards' : ' only if it has pods by then that cannot stay';
  return [
    ...displaced.map(({ why, pods }) => ({ summary: `these pods ${why}: ${listed(pods.map(podName), 10)}` })),
    ...(drains || mayDrain ? [{ summary: `drain the node${how}` }] : []),
  ];
}

/** Returns the refusal if a displaced pod would be lost in spite of a drain; otherwise null. It is a reason to leave the node alone, but none to stop other steps. */
export function strandedPods(view: View, on: HostId, displaced: readonly Displaced[]): Finding | null {
  for (const { pods, why, outlastsDrain = false } of displaced) {
    const lost = {
      'a drain does not move them': pods.filter((pod) =>
        outlastsDrain ? !isEvicted(pod) : pod.mirror || hasNoController(pod),
      ),
      'no other node would take them': pods.filter(
        (pod) => isEvicted(pod) && (nodeToDrain(view, on) === undefined || !hasPlace(view, on, pod)),
      ),
    };
    for (const [but, some] of Object.entries(lost))
      if (some.length > 0)
        return refusal('drain.stranded', `pods on ${on} ${why}, and ${but}: ${listed(some.map(podName), 10)}`, on);
  }
  return null;
}

/** Reads the node's pods, and returns those that `find` says are displaced. Rejects if one of them would be lost. */
export async function displacedNow(
  ctx: StepContext,
  view: View,
  on: HostId,
  find: (pods: readonly RunningPod[]) => readonly Displaced[],
): Promise<readonly Displaced[]> {
  if (liveNode(view, on) === undefined) return [];
  const displaced = find(
    await anyServer(ctx, view, on)((call) => readRunningPods(ctx.kube, call, desiredNode(view, on).name)),
  );
  const stranded = strandedPods(view, on, displaced);
  if (stranded !== null) throw new KeelsonError(stranded.code, stranded.message, { host: on });
  return displaced;
}

function hasPlace(view: View, on: HostId, pod: RunningPod): boolean {
  return futureNodes(view).some((node) => mayRunOn(pod, node, liveNode(view, on)?.labels ?? {}));
}

/** Returns the nodes with the labels and taints that they will have after the run. */
export const futureNodes = rememberedByIdentity((view: View) => {
  const all = new Map<string, Pick<KubeNodeFact, 'labels' | 'taints'>>(liveCluster(view)?.nodes);
  for (const { host } of view.desired.leaving) all.delete(host);
  for (const node of view.desired.nodes) {
    const fact = liveNodeNamed(view, node.name);
    const wanted = fact === undefined ? [...node.labels] : Object.entries(wantedLabels(node, fact));
    // A node that must be drained itself may get its new labels too late for the pods of other nodes.
    const isLate =
      evictingTaints(view, node.host).length +
        displacedBySettings(view, node.host, plannedPods(view, node.host) ?? []).length >
      0;
    all.set(node.name, {
      labels: Object.fromEntries(wanted.filter(([key, value]) => !isLate || fact?.labels[key] === value)),
      taints: fact === undefined ? node.taints : wantedTaints(node, fact),
    });
  }
  for (const [name, { silent }] of liveCluster(view)?.nodes ?? []) if (silent) all.delete(name);
  return [...all].map(([name, { labels, taints }]) => ({ name, labels, taints }));
});
