import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { Change } from '../../steps/lib/types.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import { whenConnected } from '../../steps/lib/when-connected.ts';
import { memberEndpoint } from '../facts/members.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { claimsOf } from '../render/names.ts';
import { etcdClusterFacts, isDenied, isReady, statefulSetIn, whyNotReady, whyNotStarted } from '../state/set.ts';
import { admit, membersThrough, ordinalOf, ownUrl, removeClaims, scaleTo, told } from './membership.ts';
import { ownerFault } from './volume-owner.ts';
import { removeObject } from './writes.ts';

const FOLLOWS_MS = 600_000;
const POLL_MS = 500;

export function added(pod: string): Change {
  return { summary: `add ${pod} as a learner; it votes when it has the data` };
}

/** Returns the changes that the plan shows for removing a pod's volume claims. `why` is appended to each of them. */
export function removals(view: EtcdClusterView, pod: string, why: string): Change[] {
  return claimsOf(etcdClusterFacts(view).claims, pod).map(({ metadata }) => ({
    summary: `remove PersistentVolumeClaim ${metadata.name}, ${why}`,
  }));
}

/**
 * Adds a pod to etcd as a new member. The member is a learner until it has copied the data, so it can never vote with an empty log. During the join, only this
 * member is allowed to start without data.
 */
export async function join(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  pod: string,
  { through, newVolumes }: { through: EtcdEndpoint; newVolumes: boolean },
): Promise<void> {
  const isFurther = ordinalOf(pod) >= (statefulSetIn(view).live?.spec.replicas ?? 0);
  if (isFurther || newVolumes) await removeClaims(ctx, view, on, pod);
  const url = ownUrl(view, pod);
  const { id, members } = told(
    'could not add a member',
    await whenConnected(ctx, () => ctx.etcd.memberAdd(through, url, ctx.signal)),
  );
  const others = members.flatMap((member) => (member.id === id ? [] : member.peerUrls.slice(0, 1)));
  await admit(ctx, view, on, { pod, url, others });
  if (isFurther) await scaleTo(ctx, view, on, ordinalOf(pod) + 1);
  else await restart(ctx, view, on, pod);
  await promote(ctx, view, on, pod, { through, id });
}

/** Restarts a member by deleting its pod. A new pod starts at once, whereas the kubelet would restart the failed container only after a back-off. */
async function restart(ctx: StepContext, view: EtcdClusterView, on: HostId, pod: string): Promise<void> {
  const { namespace } = view.desired.config.metadata;
  await removeObject(ctx, on, { apiVersion: 'v1', kind: 'Pod', metadata: { name: pod, namespace } });
}

/** Promotes a learner to a voter. First revokes its permission to start without data, so that it can never vote with an empty volume. */
export async function promote(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  pod: string,
  { through, id }: { through: EtcdEndpoint; id: string },
): Promise<void> {
  await waitFor(ctx, async () => {
    // A member that joins has no name in the list before it has started.
    const listed = await ctx.etcd.members(through, ctx.signal, { linearizable: true });
    if (listed.is === 'ok' && listed.value.members.some((one) => one.id === id && one.name !== '')) return null;
    const otherwise = listed.is === 'ok' ? 'it is starting' : listed.message;
    return `${pod} has no vote yet: ${whyNotStarted(await podNow(ctx, view, on, pod)) ?? otherwise}`;
  });
  await admit(ctx, view, on, 'none');
  await waitFor(ctx, async () => {
    const promoted = await ctx.etcd.memberPromote(through, id, ctx.signal);
    if (promoted.is === 'ok') return null;
    // The member may have been promoted although the answer was lost, so etcd's member list decides.
    const member = (await membersThrough(ctx, through)).find((one) => one.id === id);
    if (member?.isLearner === false) return null;
    return `${pod} has no vote yet: ${whyNotStarted(await podNow(ctx, view, on, pod)) ?? promoted.message}`;
  });
}

export function waitUntilReady(ctx: StepContext, view: EtcdClusterView, on: HostId, pod: string): Promise<void> {
  return waitFor(ctx, async () => {
    const now = await podNow(ctx, view, on, pod);
    return isReady(now) ? null : `${pod} is not ready: ${whyNotReady(now)}`;
  });
}

async function waitFor(ctx: StepContext, look: () => Promise<string | null>): Promise<void> {
  const why = await waitUntil(ctx, { withinMs: FOLLOWS_MS, everyMs: POLL_MS, mayStop: true, tells: true }, look);
  if (why !== null) throw new KeelsonError('etcd.not-healthy', why);
}

/** Returns the pod of a starting member. Rejects when the member has no permission to write to its volume, because waiting would not help. */
async function podNow(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  name: string,
): Promise<KubeObject | undefined> {
  const { namespace } = view.desired.config.metadata;
  const got = await ctx.kube.get({ on, signal: ctx.signal }, { apiVersion: 'v1', kind: 'Pod', name, namespace });
  if (got.is !== 'ok') return undefined;
  if (isDenied(got.object)) throw await ownerFault(ctx, view, on, got.object);
  return got.object;
}

export async function isRunningAs(
  ctx: StepContext,
  { desired }: EtcdClusterView,
  pod: string,
  id: string,
): Promise<boolean> {
  const status = await ctx.etcd.status(memberEndpoint(desired.config, pod), ctx.signal);
  return status.is === 'ok' && status.value.memberId === id;
}
