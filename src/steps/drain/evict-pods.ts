import pLimit from 'p-limit';
import { goDurationSeconds } from '../../config/fields/duration.ts';
import type { KubePodFact, View } from '../../facts/types.ts';
import { readAttachments, readNodePods } from '../../facts/upgrade/node-pods.ts';
import type { PlacedPod, PodWebhook } from '../../facts/upgrade/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import {
  type DrainPurpose,
  hasNoController,
  isOverdue,
  listed,
  msUntilOverdue,
  mustLeave,
  podName,
  stays,
} from '../../state/nodes/leaving-pods.ts';
import { kubeletReports } from '../kubernetes/kubelet/kubelet-reports.ts';
import { waitUntil } from '../lib/wait.ts';
import type { AnyServer } from './any-server.ts';
import { deleteBlockedDns } from './blocked-dns.ts';
import { lastPods, ownWebhooks } from './own-webhooks.ts';

const AT_A_TIME = 8;
const ENDING_POLL_MS = 1_000;
/** The time until a refused eviction is tried again, as in kubectl. */
const HELD_POLL_MS = 5_000;
/**
 * How long a kubelet must stay silent before the drain stops waiting for it. A kubelet that is only busy or restarting reports its status again within this
 * time.
 */
const SILENT_MS = 60_000;
/** How long keelson's own PodDisruptionBudget for CoreDNS may block an eviction. The drain uses half of `timeouts.drain` instead if that is shorter. */
const DNS_MS = 60_000;
/** How long a drain waits for the node's volumes to be detached. Some may never be detached, because their pods stay on the node. */
const DETACHED_MS = 60_000;

/** How much longer than `timeouts.drain` a drain waits for pods that are within their grace period. */
const MOST_GRACE_MS = 3_600_000;

/** The errors of a drain that has run out of time, the most informative first. */
const LATE = ['drain.alone', 'upgrade.webhook', 'drain.budget', 'drain.late'] as const;

/** The reason why a pod has not been evicted yet. */
interface Held {
  code: (typeof LATE)[number];
  why: string;
}

interface Round {
  left: readonly PlacedPod[];
  /** The pods that could not be evicted, by uid. */
  held: ReadonlyMap<string, Held>;
}

export interface Drain {
  node: string;
  purpose: DrainPurpose;
  ask: AnyServer;
}

/**
 * Evicts the pods of a cordoned node, and waits until they are gone and their volumes are detached. As in kubectl, only
 * the pods found at the start count: a replacement that tolerates the cordon may come back to this node. The drain fails
 * when no pod has gone for `timeouts.drain`.
 *
 * A kubelet cannot stop its pods when it reaches no API server, or when its container runtime is broken. The drain then
 * ends without them, because the reset, reboot or upgrade that follows is what repairs this.
 */
export async function evictPods(ctx: StepContext, view: View, { node, purpose, ask }: Drain): Promise<void> {
  const { clock, kube } = ctx;
  const { drain } = view.desired.config.spec.timeouts;
  const drainMs = goDurationSeconds(drain) * 1000;
  const dnsEnd = clock.monotonicMs() + Math.min(DNS_MS, drainMs / 2);
  const all = await ask((call) => readNodePods(kube, call, node));
  let left = all.filter((pod) => mustLeave(pod) && !stays(view, purpose, pod));
  if (purpose === 'removal' && left.some(hasNoController))
    throw new KeelsonError('drain.alone', aloneText(node, left.filter(hasNoController)));
  const hooks = await ask((call) => ownWebhooks(kube, call, left));
  const isStuck = kubeletWatch(ctx, node, ask);
  let [said, end] = ['', clock.monotonicMs() + drainMs];
  while (left.length > 0) {
    const round = await ask((call) => evictOnce(ctx, call, left, hooks));
    const byBudget = left.filter(
      ({ uid }) => round.held.get(uid)?.code === 'drain.budget' || round.held.get(uid)?.code === 'drain.late',
    );
    await ask((call) => deleteBlockedDns(ctx, call, byBudget, clock.monotonicMs() >= dnsEnd));
    if (purpose === 'rebuild' && (await isInVain(ctx, node, ask, round))) return;
    if (await isStuck(left)) return;
    const text = progressText(round);
    if (text !== said) ctx.note(text);
    said = text;
    const graceMs = round.held.size > 0 ? 0 : Math.max(...left.map((pod) => msUntilOverdue(pod, clock.now())));
    const untilEndMs = end - clock.monotonicMs();
    const leftMs = Math.max(untilEndMs, Math.min(graceMs, untilEndMs + MOST_GRACE_MS));
    if (leftMs <= 0) throw late(node, drain, round);
    // The first Ctrl-C stops a drain only if the node is being removed. In other cases, such as an upgrade or a reboot, keelson first finishes its work on the
    // node, so that the node is not left cordoned.
    const pause = Math.min(round.held.size > 0 ? HELD_POLL_MS : ENDING_POLL_MS, leftMs);
    await clock.sleep(pause, purpose === 'removal' ? ctx.idle : ctx.signal);
    const awaited = new Set(left.map(({ uid }) => uid));
    left = (await ask((call) => readNodePods(kube, call, node))).filter(({ uid }) => awaited.has(uid));
    if (left.length < awaited.size) end = clock.monotonicMs() + drainMs;
  }
  // The kubelet must run until the volumes are detached. Otherwise they stay attached to this node for 6 minutes, and
  // the pods that need them on other nodes wait.
  await waitUntil(
    ctx,
    { withinMs: DETACHED_MS, everyMs: { from: ENDING_POLL_MS, to: HELD_POLL_MS }, mayStop: false, tells: true },
    async () =>
      (await ask((call) => readAttachments(kube, call, node))) === 0
        ? null
        : 'waiting: the cluster detaches its volumes',
  );
}

/**
 * Returns a function that receives the pods that are left on a node during its drain. The function tells whether the node's kubelet will never stop those pods,
 * and writes a note if so.
 */
function kubeletWatch({ clock, kube, note }: StepContext, node: string, ask: AnyServer) {
  let silentSince: number | null = null;
  return async (left: readonly PlacedPod[]): Promise<boolean> => {
    const areDeleted = left.every((pod) => pod.endsBy !== null);
    const kubelet = areDeleted ? await ask((call) => kubeletReports(kube, call, node)) : 'ready';
    silentSince = kubelet === null ? (silentSince ?? clock.monotonicMs()) : null;
    const isSilent = silentSince !== null && clock.monotonicMs() - silentSince >= SILENT_MS;
    if (!isSilent && !(kubelet === 'not-ready' && left.every((pod) => isOverdue(pod, clock.now())))) return false;
    note(
      `the kubelet of ${node} ${isSilent ? 'is silent' : 'is not ready'}, and does not terminate these pods: ${listed(left.map(podName))}`,
      'important',
    );
    return true;
  };
}

/** Whether the drain of a sick node has done what it can. It waits only for ready pods that a budget holds, and for the grace period of a kubelet that works. */
async function isInVain(
  { clock, kube }: StepContext,
  node: string,
  ask: AnyServer,
  { left, held }: Round,
): Promise<boolean> {
  if (left.some(({ uid, ready }) => held.has(uid) && ready)) return false;
  const ending = left.filter(({ uid }) => !held.has(uid));
  if (ending.every(({ endsBy }) => endsBy !== null && Date.parse(endsBy) < clock.now().getTime())) return true;
  return (await ask((call) => kubeletReports(kube, call, node))) !== 'ready';
}

async function evictOnce(
  { kube }: StepContext,
  call: KubeCall,
  left: readonly PlacedPod[],
  hooks: readonly PodWebhook[],
): Promise<Round> {
  const held = new Map<string, Held>();
  // keelson never evicts a pod without a controller, but waits for that pod to complete. The drain fails if this takes too long. No other pod is evicted during
  // the wait, because the drain may still fail.
  for (const { uid } of left.filter(hasNoController))
    held.set(uid, { code: 'drain.alone', why: 'it has no controller, and has not completed' });
  if (held.size > 0) return { left, held };
  const running = left.filter((pod) => pod.endsBy === null);
  for (const [uid, why] of await lastPods(kube, call, hooks, running)) held.set(uid, { code: 'upgrade.webhook', why });
  await pLimit(AT_A_TIME).map(
    running.filter(({ uid }) => !held.has(uid)),
    async ({ namespace, name, uid }) => {
      // Any answer except `blocked` and `refused` means that the pod was evicted or is gone. The uid protects a new pod with the same name on another node.
      const answer = await kube.evict(call, { namespace, name }, { uid });
      if (answer.is === 'blocked') held.set(uid, { code: 'drain.budget', why: answer.message });
      if (answer.is === 'refused') held.set(uid, { code: 'drain.late', why: answer.message });
    },
  );
  return { left, held };
}

function progressText({ left, held }: Round): string {
  const [pod] = left.filter(({ uid }) => held.has(uid));
  const count = left.length === 1 ? '1 pod is' : `${left.length} pods are`;
  if (pod === undefined) return `${count} ending: ${listed(left.map(podName))}`;
  return `${count} left; ${podName(pod)} waits: ${held.get(pod.uid)?.why ?? ''}`;
}

function late(node: string, drain: string, { left, held }: Round): KeelsonError {
  const heldBy = ({ uid }: PlacedPod): Held => held.get(uid) ?? { code: 'drain.late', why: 'it has not stopped yet' };
  const pods = left.some(hasNoController) ? left.filter(hasNoController) : left;
  const order = pods.toSorted((a, b) => LATE.indexOf(heldBy(a).code) - LATE.indexOf(heldBy(b).code));
  const [code = 'drain.late'] = order.map((pod) => heldBy(pod).code);
  const reasons = order.map((pod) => `${podName(pod)}: ${heldBy(pod).why}`);
  const count = order.length === 1 ? '1 pod is' : `${order.length} pods are`;
  return new KeelsonError(code, `${count} still on ${node} after ${drain}: ${listed(reasons)}`);
}

export function aloneText(node: string, pods: readonly KubePodFact[]): string {
  return `no controller would recreate these pods of ${node}: ${listed(pods.map(podName), 10)}`;
}
