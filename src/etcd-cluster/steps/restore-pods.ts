import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { ContainerStatus, PodStatus } from '../../model/kube-shapes.ts';
import { plainText } from '../../model/text.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { LAST, type RestoredMember, receiver, restorePod, trialPod } from '../render/restore-pod.ts';
import { podIn, unmet } from '../state/set.ts';
import { removeObject } from './writes.ts';

// A restore runs one pod for each member, which replaces the data on that member's volumes. This file creates, watches and removes these pods.

const TRIAL_MS = 300_000;
const GONE_MS = 180_000;
const POLL_MS = 500;

function containersOf(pod: KubeObject | null): readonly ContainerStatus[] {
  const { initContainerStatuses = [], containerStatuses = [] } = (pod?.status ?? {}) as PodStatus;
  return [...initContainerStatuses, ...containerStatuses];
}

export function isReceiving(pod: KubeObject | null): boolean {
  return containersOf(pod).some(({ name, state }) => name === receiver.container && state?.running !== undefined);
}

/** Whether the pod has finished its work. */
export function hasEnded(pod: KubeObject | null): boolean {
  return containersOf(pod).some(({ name, state }) => name === LAST && state?.terminated?.exitCode === 0);
}

/**
 * Checks, before any member is stopped, that the restore pods will be able to run. The API server must accept each pod, and a node must be able to mount its
 * volumes and pull its images. The check uses trial pods, one at a time, so it needs few resources.
 */
export async function proveRestore(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  members: readonly RestoredMember[],
): Promise<void> {
  for (const member of members) {
    const { nodeName } = (podIn(view, member.pod)?.spec ?? {}) as { nodeName?: string };
    const trial = trialPod(view.desired.config, member, nodeName);
    await removePod(ctx, on, trial);
    try {
      await create(ctx, on, restorePod(view.desired.config, member), { dryRun: true });
      await create(ctx, on, trial);
      const wait = { withinMs: TRIAL_MS, mayStop: true };
      await untilPod(ctx, on, trial, wait, async (pod) => {
        const why = hasEnded(pod) ? null : whyWaiting(pod);
        return why === null || (nodeName !== undefined && lacksSpace(why)) ? null : `it waits: ${why}`;
      });
    } catch (error) {
      if (!(error instanceof KeelsonError) || error.code !== 'kube.refused') throw error;
      if (!lacksSpace(error.message)) throw new KeelsonError('set.restore-pod', error.message, { cause: error });
    } finally {
      await removePod(ctx, on, trial);
    }
  }
}

/**
 * Whether a message says that a pod lacks only quota or node resources. That is no obstacle to a restore: the members are stopped first, and a restore pod
 * needs less than a member. A quota error hides no other error, because the API server checks the quota last. The text is matched because neither the quota nor
 * the scheduler gives an error code.
 */
function lacksSpace(said: string): boolean {
  return /exceeded quota|Insufficient (?:cpu|memory|ephemeral-storage)|Too many pods/.test(said);
}

function whyWaiting(pod: KubeObject | null): string {
  const waiting = containersOf(pod).flatMap(({ state }) => state?.waiting ?? []);
  const told = waiting.find(({ message }) => message !== undefined) ?? waiting[0];
  return (
    told?.message ?? told?.reason ?? (pod === null ? 'it is gone' : unmet(pod, 'PodScheduled') || 'it is starting')
  );
}

/** Removes a pod, and waits until it is gone. */
export async function removePod(ctx: StepContext, on: HostId, pod: KubeObject): Promise<void> {
  await removeObject(ctx, on, pod);
  const wait = { withinMs: GONE_MS, mayStop: false };
  await untilPod(ctx, on, pod, wait, async (found) => (found === null ? null : 'it is still terminating'), true);
}

/** Creates a pod. First removes a pod with the same name that an interrupted restore may have left. */
export async function makePod(ctx: StepContext, on: HostId, pod: KubeObject): Promise<void> {
  await removePod(ctx, on, pod);
  await create(ctx, on, pod);
}

async function create(
  ctx: StepContext,
  on: HostId,
  pod: KubeObject,
  options: { dryRun?: boolean } = {},
): Promise<void> {
  const made = await ctx.kube.create({ on, signal: ctx.signal }, pod, options);
  if (made.is === 'ok') return;
  const why = made.is === 'exists' ? 'it already exists' : made.message;
  throw new KeelsonError(
    'kube.refused',
    `the API server refused to create the pod ${pod.metadata.name} for the restore: ${why}`,
  );
}

/** Polls a pod until `look` returns null. Rejects when the pod has failed, unless `isEnding` says that the caller waits for the pod's deletion. */
export async function untilPod(
  ctx: StepContext,
  on: HostId,
  { apiVersion, kind, metadata }: KubeObject,
  limits: { withinMs: number; mayStop: boolean },
  look: (pod: KubeObject | null) => Promise<string | null>,
  isEnding = false,
): Promise<void> {
  const { name, namespace = 'default' } = metadata;
  const wait = { ...limits, everyMs: POLL_MS, tells: true };
  const why = await waitUntil(ctx, wait, async () => {
    const got = await ctx.kube.get({ on, signal: ctx.signal }, { apiVersion, kind, name, namespace });
    const pod = got.is === 'ok' ? got.object : null;
    if (!isEnding && (pod?.status as PodStatus | undefined)?.phase === 'Failed') throw failed(name, namespace, pod);
    return got.is === 'refused' ? got.message : look(pod);
  });
  if (why !== null)
    throw new KeelsonError('kube.refused', `keelson timed out waiting for pod ${name}: ${why}`, {
      action: `Run kubectl -n ${namespace} describe pod ${name} to see what it lacks. Then run the same command again.`,
    });
}

function failed(name: string, namespace: string, pod: KubeObject | null): KeelsonError {
  const ended = containersOf(pod).find(({ state }) => (state?.terminated?.exitCode ?? 0) !== 0);
  const said = ended?.state?.terminated?.message ?? (pod?.status as PodStatus | undefined)?.message ?? '';
  const why = said === '' ? `kubectl -n ${namespace} logs ${name} --all-containers` : plainText(said, 400);
  return new KeelsonError('kube.refused', `pod ${name} has failed: ${why}`);
}
