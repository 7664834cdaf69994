import { podsOn } from '../../../facts/kube-pods.ts';
import type { KubeNodeFact, KubePodFact, View } from '../../../facts/types.ts';
import { readAttachments } from '../../../facts/upgrade/node-pods.ts';
import { errorCodes } from '../../../model/codes.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { hostId } from '../../../model/ids.ts';
import type { NodeTaint } from '../../../model/kube-shapes.ts';
import type { KubeCall } from '../../../ports/kube-api.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { hasNoController, isOverdue, listed, mustLeave, podName } from '../../../state/nodes/leaving-pods.ts';
import { anyServer } from '../../drain/any-server.ts';
import { aloneText, evictPods } from '../../drain/evict-pods.ts';
import { verdictFor } from '../../lib/compare.ts';
import { wordParam } from '../../lib/params.ts';
import { type Change, defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { kubeletReports } from '../kubelet/kubelet-reports.ts';
import { cordon, OUT_OF_SERVICE, taintText } from './cordon.ts';
import { isOtherMachine, type NodeParams, nodeParams, type StoredNode } from './node-params.ts';

interface Params extends NodeParams {
  /** `up`, the default: the machine can be reached, and its kubelet stops its pods. `away`: the machine cannot be reached, and will not come back. */
  machine: 'up' | 'away';
}

/** How long to wait until the control plane marks the node as unreachable. The node controller does so after 50 s. */
const SILENT_MS = 90_000;
/**
 * How long to wait until the pods of an unreachable machine are removed. The pod garbage collector runs every 20 s, and volumes are detached within seconds
 * after that.
 */
const GIVEN_UP_MS = 90_000;
const POLL_MS = 1_000;

/**
 * Drains a node that leaves the cluster, like `kubectl drain --ignore-daemonsets --delete-emptydir-data`. The step cordons the node, and evicts its pods while
 * respecting PodDisruptionBudgets. A pod without a controller is not evicted, because nothing would recreate it. The step names such a pod, and the user has to
 * decide.
 *
 * On an unreachable machine, pods cannot report that they have stopped. The step does not force-delete them, because no pod may run twice. Instead it sets the
 * taint `node.kubernetes.io/out-of-service`, but only when the control plane has lost contact with the kubelet too. By removing the machine from cluster.yaml,
 * the user has confirmed that it will not come back with its pods.
 *
 * With this taint, the cluster's controllers remove the pods, StatefulSets create new ones, and volumes are detached at once instead of after 6 minutes. This
 * works only while the Node exists. Remaining pods are removed with the Node. Source: "Node Shutdowns", section "Non-graceful node shutdown handling".
 */
export const nodeDrain = defineStep<Params, StoredNode & { machine?: 'away' }>({
  kind: 'node-drain',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'disruptive',
  attempts: 3,
  settleMs: 120_000,
  parse: (params) => ({
    ...nodeParams(params),
    machine: Reflect.has(Object(params), 'machine') ? wordParam(params, 'machine', ['up', 'away']) : 'up',
  }),
  stops: () => [],
  title: ({ host, machine }) =>
    machine === 'up' ? `drain the node ${host}` : `taint the dead node ${host} as out of service`,
  reads: () => ['kube'],
  judge: (params, view): StepVerdict => {
    const { host: node, machine } = params;
    const cluster = liveCluster(view);
    const fact = cluster?.nodes.get(node);
    if (cluster !== null && (fact === undefined || isOtherMachine(params, fact))) return { is: 'satisfied' };
    const pods = cluster?.pods.get(node) ?? null;
    const alone = (pods ?? []).filter(hasNoController);
    if (machine === 'away') return leaving(view, node, givenUp(fact, alone));
    if (alone.length > 0) {
      const { action } = errorCodes['drain.alone'];
      return {
        is: 'blocked',
        finding: { code: 'drain.alone', severity: 'error', message: aloneText(node, alone), action },
      };
    }
    const at = view.facts.kube.is === 'known' ? new Date(view.facts.kube.at) : new Date(0);
    // Terminating pods are ignored when their kubelet cannot stop them. See `evictPods`.
    const endsNone = (pod: KubePodFact): boolean =>
      pod.endsBy !== null && (fact?.silent === true || (fact?.ready === false && isOverdue(pod, at)));
    // A pod that tolerates the cordon is ignored once the node is cordoned. Evicting it again could be pointless, because its replacement may be scheduled on
    // the same node.
    const isBack = (pod: KubePodFact): boolean => pod.ignoresCordon === true && fact?.unschedulable === true;
    const going = (pods ?? []).filter((pod) => mustLeave(pod) && !endsNone(pod) && !isBack(pod));
    const changes: Change[] = fact?.unschedulable === true ? [] : [{ summary: `cordon ${node}` }];
    if (pods === null) changes.push({ summary: 'evict its pods' });
    if (going.length > 0) changes.push({ summary: `evict ${listed(going.map(podName), 10)}` });
    return leaving(view, node, changes);
  },
  apply: async (params, ctx, view) => {
    const { host: node, machine } = params;
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    if (machine === 'away') return giveUp(ctx, call, node);
    const ask = anyServer(ctx, view, hostId(node), ctx.idle);
    await ask((through) => cordon(ctx, through, node));
    await evictPods(ctx, view, { node, purpose: 'removal', ask });
  },
});

/**
 * Returns the result of `nodeDrain.judge`: the drain is needed if there are `changes` to make. Adds a warning if `node` is the last node that accepts pods
 * without tolerations.
 */
function leaving(view: View, node: string, changes: readonly Change[]): StepVerdict {
  const check = verdictFor(changes);
  const isLast =
    takesAny(liveNodeNamed(view, node)?.taints ?? []) &&
    !view.desired.nodes.some(({ name, taints }) => name !== node && takesAny(taints));
  if (check.is !== 'needed' || !isLast) return check;
  return { ...check, effect: 'no node is left for pods that tolerate no taint: they wait until one joins' };
}

/**
 * Whether the node accepts pods without tolerations. Taints that Kubernetes itself sets do not count, because they describe the node's state, and not which
 * pods the node is for.
 */
function takesAny(taints: readonly NodeTaint[]): boolean {
  return taints.every(({ key, effect }) => effect === 'PreferNoSchedule' || key.startsWith('node.kubernetes.io/'));
}

function givenUp(fact: KubeNodeFact | undefined, alone: readonly KubePodFact[]): Change[] {
  const tainted = fact?.taints.some(({ key }) => key === OUT_OF_SERVICE.key) === true;
  if (fact?.unschedulable === true && tainted) return [];
  return [
    { summary: `cordon, and taint ${taintText(OUT_OF_SERVICE)}` },
    ...(alone.length === 0
      ? []
      : [{ summary: `lose ${listed(alone.map(podName), 10)}: no controller recreates them` }]),
  ];
}

async function giveUp(ctx: StepContext, call: KubeCall, node: string): Promise<void> {
  const wait = { everyMs: POLL_MS, mayStop: false, tells: true };
  const reports = await waitUntil(ctx, { ...wait, withinMs: SILENT_MS }, async () =>
    (await kubeletReports(ctx.kube, call, node)) === null ? null : `waiting: the kubelet of ${node} still reports`,
  );
  if (reports !== null)
    throw new KeelsonError(
      'drain.alive',
      `${node} cannot be reached over SSH, but its kubelet still reports to the API server. Its pods are still running, so keelson does not remove it as a dead machine`,
    );
  await cordon(ctx, call, node, { givenUp: true });
  await waitUntil(ctx, { ...wait, withinMs: GIVEN_UP_MS }, async () => {
    const pods = await podsOn(ctx.kube, call, node);
    const gone = pods?.some(mustLeave) === false && (await readAttachments(ctx.kube, call, node)) === 0;
    return gone ? null : 'waiting: the cluster removes its pods and detaches its volumes';
  });
}
