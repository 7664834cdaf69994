import pLimit from 'p-limit';
import { mustGet, type Replicas, readNodePods, readReplicas } from '../../facts/upgrade/node-pods.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { AWAITED, type Awaited, awaitedIn, isAgent, lackOf, startsWatch } from '../../state/nodes/awaited-pods.ts';
import { listed } from '../../state/nodes/leaving-pods.ts';
import { annotate } from '../kubernetes/node/cordon.ts';
import { whichNode } from '../kubernetes/node/node-params.ts';
import { type Wait, waitUntil } from '../lib/wait.ts';
import type { Drain } from './evict-pods.ts';

const AT_A_TIME = 8;
/** Each poll may list all pods of a namespace, so the interval grows during a long wait. */
const POLL_MS = { from: 1_000, to: 5_000 };
/**
 * How long a node's DaemonSet pods must be ready without a break. After a restart, a kubelet updates the Node's status before that of its pods. So a pod may
 * briefly still show Ready from before the restart.
 */
const STEADY_MS = 3_000;

type Place = Pick<Drain, 'node' | 'ask'>;

/** Returns the workloads whose pods must be ready again after a node's drain, from the Node's annotation; null when there is no such annotation. */
export async function readAwaited({ kube }: StepContext, { node, ask }: Place): Promise<readonly Awaited[] | null> {
  const { annotations = {} } = (await ask((call) => mustGet(kube, call, whichNode(node))))?.metadata ?? {};
  return annotations[AWAITED] === undefined ? null : awaitedIn(annotations);
}

/**
 * Before a drain, records in a Node annotation which workloads have ready pods on the node. keelson later waits until these workloads are ready again. Entries
 * from an interrupted run are kept, because the pods that it evicted may still be missing. Pods that run to completion, such as those of Jobs, are not
 * recorded, because they need no ready replacement.
 */
export async function recordWorkloads(ctx: StepContext, place: Place & Partial<Drain>): Promise<void> {
  const { node, ask, purpose } = place;
  const mark = purpose === 'kubelet' ? { purpose } : {};
  const known = (await readAwaited(ctx, place)) ?? [];
  const ready = (await ask((call) => readNodePods(ctx.kube, call, node))).flatMap(({ owner, ...pod }) => {
    // Pods that a Node owns get no replacement. These are the mirrors of static pods, and keelson's own test pods.
    const isReplaced = owner !== undefined && owner.kind !== 'Node' && !pod.mirror && pod.completes !== true;
    const counts = isReplaced && pod.ready && pod.endsBy === null;
    return counts && !known.some(({ uid }) => uid === owner.uid) ? [{ owner, name: pod.name }] : [];
  });
  const owners = new Map(ready.map(({ owner }) => [owner.uid, owner]));
  const added = await pLimit(AT_A_TIME).map(owners.values(), async (owner): Promise<Awaited> => {
    const pods = ready.filter((pod) => pod.owner.uid === owner.uid).map(({ name }) => name);
    if (isAgent(owner)) return { ...owner, ...mark, pods, ready: 1 };
    const all = await ask((call) => readReplicas(ctx.kube, call, owner, node));
    return { ...owner, ...mark, pods, ready: all.pods.filter(({ problem }) => problem === null).length };
  });
  if (added.length > 0) await ask((call) => annotate(ctx, call, node, AWAITED, JSON.stringify([...known, ...added])));
}

/** Waits until the DaemonSets' pods on the node are ready, and stay so for a moment. */
export async function awaitAgents(
  ctx: StepContext,
  place: Place,
  agents: readonly Awaited[],
  within: string,
): Promise<void> {
  if (agents.length === 0) return;
  let readySince: number | null = null;
  const advice = `The node stays cordoned. If these pods depend on a pod that can run only on this node, run kubectl uncordon ${place.node}.`;
  await awaitOrStop(ctx, place, { within, advice, everyMs: POLL_MS.from }, async () => {
    const lacks = [...(await lacksOf(ctx, place, agents)).values()];
    readySince = lacks.length > 0 ? null : (readySince ?? ctx.clock.monotonicMs());
    if (readySince === null) return listed(lacks);
    return ctx.clock.monotonicMs() - readySince >= STEADY_MS ? null : 'its DaemonSets’ pods must stay ready';
  });
}

/**
 * Waits until each workload has as many ready pods as before the drain. A workload has to reach that number only once, because drains of other nodes may evict
 * its pods again.
 */
export async function awaitReplacements(
  ctx: StepContext,
  place: Place,
  workloads: readonly Awaited[],
  within: string,
): Promise<void> {
  let left = workloads;
  const watches = new Map(workloads.map((workload) => [workload, startsWatch(workload)]));
  await awaitOrStop(ctx, place, { within, advice: '', everyMs: POLL_MS }, async () => {
    const lacks = await lacksOf(ctx, place, left, (workload, now) => watches.get(workload)?.(now) === true);
    left = [...lacks.keys()];
    return left.length === 0 ? null : listed([...lacks.values()]);
  });
}

/**
 * Updates the Node's annotation that lists the workloads to wait for. Only workloads with missing pods stay in the list, and the node's next drain waits for
 * them. Returns a description of what each one lacks.
 */
export async function updateAwaited(ctx: StepContext, place: Place): Promise<readonly string[]> {
  const known = await readAwaited(ctx, place);
  if (known === null) return [];
  const lacks = await lacksOf(ctx, place, known);
  const lacking = [...lacks.keys()];
  await place.ask((call) =>
    annotate(ctx, call, place.node, AWAITED, lacking.length === 0 ? null : JSON.stringify(lacking)),
  );
  return [...lacks.values()];
}

async function lacksOf(
  { kube }: StepContext,
  { node, ask }: Place,
  all: readonly Awaited[],
  hasComeUp: (workload: Awaited, now: Replicas) => boolean = () => false,
): Promise<Map<Awaited, string>> {
  const found = await pLimit(AT_A_TIME).map(all, async (before) => {
    const now = await ask((call) => readReplicas(kube, call, before, node));
    const lack = hasComeUp(before, now) ? null : lackOf(before, now);
    return lack === null ? [] : [[before, lack] as const];
  });
  return new Map(found.flat());
}

async function awaitOrStop(
  ctx: StepContext,
  { node }: Place,
  { within, advice, everyMs }: Pick<Wait, 'everyMs'> & { within: string; advice: string },
  look: () => Promise<string | null>,
): Promise<void> {
  const wait = { within, everyMs, mayStop: false, tells: true };
  const late = await waitUntil({ ...ctx, note: (text) => ctx.note(`waiting: ${text}`) }, wait, look);
  if (late === null) return;
  const action = [
    'Repair these pods, and run the same command again: it waits for them before it takes the next node.',
    advice,
    `To continue without them, first run kubectl annotate node ${node} ${AWAITED}-`,
  ];
  throw new KeelsonError(
    'drain.worse-off',
    `pods that were ready before keelson began work on ${node} are not ready after ${within}: ${late}`,
    { action: action.filter((text) => text !== '').join(' ') },
  );
}
