import pLimit from 'p-limit';
import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { podsOn } from '../../../facts/kube-pods.ts';
import type { KubePodFact, View } from '../../../facts/types.ts';
import type { ErrorCode } from '../../../model/codes.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import type { KubeCall } from '../../../ports/kube-api.ts';
import type { World } from '../../../ports/world.ts';
import { isAlone, isOverdue, listed, mustLeave, podName } from '../../../state/leaving-pods.ts';
import { kubeletReports } from '../kubelet/kubelet-reports.ts';
import { dnsGivesWay } from './dns-gives-way.ts';

const AT_A_TIME = 8;
const ENDING_POLL_MS = 1_000;
/**
 * How long to wait before the next attempt when a PodDisruptionBudget forbids an eviction, as in kubectl. The budget allows the eviction when another pod has
 * become ready.
 */
const HELD_POLL_MS = 5_000;

/** Transient errors: a retry may succeed, on another API server or a moment later on the same one. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'kube.unreachable',
  'kube.not-listening',
  'kube.timeout',
  'kube.answer',
]);

/** Why a pod has not been evicted yet. */
interface Held {
  byBudget: boolean;
  why: string;
}

/** How long a kubelet must stay silent before the drain stops waiting for it. A kubelet that is only busy or restarting reports again within this time. */
const SILENT_MS = 60_000;
/** How long keelson's own budget for CoreDNS may hold a pod. A shorter `timeouts.drain` shortens this time to half of it. */
const DNS_MS = 60_000;

/**
 * Evicts the node's pods, a few at a time, and waits until they are gone. Returns whether all pods are gone. An eviction that a PodDisruptionBudget forbids is
 * retried until `timeouts.drain` expires. If the API server becomes unreachable, another one is used.
 *
 * Returns false when the kubelet cannot stop its pods, because it cannot reach an API server or its container runtime is broken. For example, a control plane's
 * kubelet uses only the local API server, which is down when etcd's data is lost. The remaining pods are stopped when the machine is reset, before its Node is
 * deleted.
 *
 * A pod without a controller is an error, because nothing would recreate it. With `alone: 'stay'`, such a pod is left on the node.
 */
export async function evictPods(
  world: World,
  view: View,
  through: HostId,
  node: string,
  { alone = 'refused' }: { alone?: 'refused' | 'stay' } = {},
): Promise<boolean> {
  const { clock, signal, idle } = world;
  const { drain } = view.desired.config.spec.timeouts;
  const drainMs = goDurationSeconds(drain) * 1000;
  const end = clock.monotonicMs() + drainMs;
  const dnsEnd = clock.monotonicMs() + Math.min(DNS_MS, drainMs / 2);
  const others = view.desired.nodes.filter(({ role, host }) => role === 'control-plane' && host !== through);
  const servers = [through, ...others.map(({ host }) => host)];
  let said = '';
  let silentSince: number | null = null;
  for (let turn = 0; ; ) {
    let round: Round | null = null;
    let fault: unknown = null;
    try {
      const call = { on: servers[turn % servers.length] ?? through, signal };
      round = await evictOnce(world, call, node, alone);
      if (round.left.length === 0) return true;
      await dnsGivesWay(world, call, heldIn(round), clock.monotonicMs() >= dnsEnd);
      const asked = round.left.every((pod) => pod.endsBy !== null);
      const kubelet = asked ? await kubeletReports(world.kube, call, node) : 'ready';
      silentSince = kubelet === null ? (silentSince ?? clock.monotonicMs()) : null;
      const isSilent = silentSince !== null && clock.monotonicMs() - silentSince >= SILENT_MS;
      if (isSilent || (kubelet === 'not-ready' && round.left.every((pod) => isOverdue(pod, clock.now())))) {
        const why = isSilent ? 'is silent' : 'is not ready';
        world.note(`the kubelet of ${node} ${why}, and ends none: ${listed(round.left.map(podName))}`);
        return false;
      }
    } catch (error) {
      if (!(error instanceof KeelsonError) || !PASSING.has(error.code)) throw error;
      fault = error;
      turn += 1;
    }
    const text = round === null ? `waiting for an API server: ${(fault as KeelsonError).message}` : progressText(round);
    if (text !== said) world.note(text);
    said = text;
    const leftMs = end - clock.monotonicMs();
    if (leftMs <= 0) throw round === null ? fault : late(node, drain, round);
    const pause = round !== null && round.held.size > 0 ? HELD_POLL_MS : ENDING_POLL_MS;
    await clock.sleep(Math.min(pause, leftMs), idle);
  }
}

interface Round {
  left: readonly KubePodFact[];
  /** The pods whose eviction was refused, by pod uid. */
  held: ReadonlyMap<string, Held>;
}

function heldIn({ left, held }: Round): readonly KubePodFact[] {
  return left.filter(({ uid }) => held.has(uid));
}

async function evictOnce(world: World, call: KubeCall, node: string, lone: 'refused' | 'stay'): Promise<Round> {
  const pods = await podsOn(world.kube, call, node);
  if (pods === null)
    throw new KeelsonError('kube.unreachable', `the API server on ${call.on} does not list pods`, { host: call.on });
  const left = pods.filter((pod) => mustLeave(pod) && !(lone === 'stay' && isAlone(pod)));
  const alone = left.filter(isAlone);
  if (alone.length > 0) throw new KeelsonError('drain.alone', aloneText(node, alone));
  const held = new Map<string, Held>();
  await pLimit(AT_A_TIME).map(
    left.filter((pod) => pod.endsBy === null),
    async (pod) => {
      const why = await evict(world, call, pod);
      if (why !== null) held.set(pod.uid, why);
    },
  );
  return { left, held };
}

async function evict(world: World, call: KubeCall, { namespace, name, uid }: KubePodFact): Promise<Held | null> {
  const answer = await world.kube.evict(call, { namespace, name }, { uid });
  if (answer.is === 'blocked') return { byBudget: true, why: answer.message };
  if (answer.is === 'refused') return { byBudget: false, why: answer.message };
  // The pod was evicted or is already gone. A new pod with the same name may run on another node.
  return null;
}

function progressText({ left, held }: Round): string {
  const [pod] = left.filter(({ uid }) => held.has(uid));
  const count = left.length === 1 ? '1 pod is' : `${left.length} pods are`;
  if (pod === undefined) return `${count} ending: ${listed(left.map(podName))}`;
  return `${count} left; ${podName(pod)} waits: ${held.get(pod.uid)?.why ?? ''}`;
}

function late(node: string, drain: string, { left, held }: Round): KeelsonError {
  const byBudget = left.filter(({ uid }) => held.get(uid)?.byBudget === true);
  const order = [...byBudget, ...left.filter((pod) => !byBudget.includes(pod))];
  const reasons = order.map((pod) => `${podName(pod)}: ${held.get(pod.uid)?.why ?? 'it has not stopped yet'}`);
  const count = left.length === 1 ? '1 pod is' : `${left.length} pods are`;
  return new KeelsonError(
    byBudget.length > 0 ? 'drain.budget' : 'drain.late',
    `${count} still on ${node} after ${drain}: ${listed(reasons)}`,
  );
}

export function aloneText(node: string, pods: readonly KubePodFact[]): string {
  return `nothing would create these pods on ${node} again: ${listed(pods.map(podName), 10)}`;
}
