import type { ErrorCode } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdEndpoint, EtcdFailure, EtcdMember, Reply } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { moveLead } from '../../steps/etcd/leadership.ts';
import { whenConnected } from '../../steps/lib/when-connected.ts';
import { memberEndpoint } from '../facts/members.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { bootstrappedObject, type Halt, haltedObject, type Newcomers } from '../render/bootstrap.ts';
import { claimsOf, isReachedBy, peerUrl, podNames } from '../render/names.ts';
import { formOfPod } from '../render/tls-form.ts';
import { etcdClusterFacts, isReady, podIn, statefulSetIn } from '../state/set.ts';
import { applyObject, removeObject } from './writes.ts';

/** Returns the endpoint of a ready member other than `pod`, for requests that change etcd's membership. */
export function throughOther(view: EtcdClusterView, pod: string): EtcdEndpoint {
  const other = etcdClusterFacts(view).pods.find((one) => one.metadata.name !== pod && isReady(one));
  if (other === undefined)
    throw new KeelsonError(
      'etcd.not-healthy',
      `the membership of ${pod} cannot be changed, because no other member is ready`,
      {
        action:
          'Run keelson status, which shows why the other etcd pods are not ready. Then run the same command again.',
      },
    );
  return memberEndpoint(view.desired.config, other.metadata.name);
}

export async function membersThrough(ctx: StepContext, through: EtcdEndpoint): Promise<readonly EtcdMember[]> {
  const listed = await ctx.etcd.members(through, ctx.signal, { linearizable: true });
  return told('did not return its member list', listed).members;
}

export function told<T>(fails: string, reply: Reply<T>): T {
  if (reply.is === 'ok') return reply.value;
  throw new KeelsonError(codeOf(reply.reason), `etcd ${fails}: ${reply.message}`);
}

function codeOf(reason: EtcdFailure): ErrorCode {
  if (reason === 'permission') return 'set.authentication';
  return reason === 'unhealthy-cluster' ? 'safety.quorum' : 'etcd.not-healthy';
}

/** Removes a member from etcd. Its pod stays. */
export async function removeMember(ctx: StepContext, through: EtcdEndpoint, pod: string, id: string): Promise<void> {
  const removed = await whenConnected(ctx, () => ctx.etcd.memberRemove(through, id, ctx.signal));
  told(`does not remove ${pod}`, removed);
}

/** Sets which members may start without data. */
export async function admit(ctx: StepContext, view: EtcdClusterView, on: HostId, newcomers: Newcomers): Promise<void> {
  await applyObject(ctx, on, bootstrappedObject(view.desired.config, newcomers));
}

/** Keeps all members from starting, even those with data. Running members continue. */
export async function haltMembers(ctx: StepContext, view: EtcdClusterView, on: HostId, halt: Halt): Promise<void> {
  await applyObject(ctx, on, haltedObject(view.desired.config, halt));
}

/**
 * Returns the peer URL that the member would use if it started now. The URL depends on whether peers use TLS. An existing pod keeps its current TLS setting
 * even if it is deleted, because the StatefulSet's partition makes the controller recreate it from the old template. A new pod gets the desired setting.
 */
export function ownUrl(view: EtcdClusterView, pod: string): string {
  const { config, tls } = view.desired;
  const there = podIn(view, pod);
  return peerUrl(config, pod, there === undefined ? tls.peers : formOfPod(there).peers);
}

/**
 * If this member is the leader, transfers the leadership to the other voter with the lowest ordinal. That voter is restarted last, because restarts go from the
 * highest ordinal to the lowest.
 */
export async function letAnotherLead(
  ctx: StepContext,
  { desired }: EtcdClusterView,
  pod: string,
  members: readonly EtcdMember[],
): Promise<void> {
  const own = memberEndpoint(desired.config, pod);
  const status = await ctx.etcd.status(own, ctx.signal);
  if (status.is !== 'ok' || status.value.leaderId !== status.value.memberId) return;
  const others = podNames(desired.config).filter((name) => name !== pod);
  const voters = members.filter(({ isLearner }) => !isLearner);
  const [next] = others.flatMap((name) =>
    voters
      .filter(({ peerUrls }) => isReachedBy(desired.config, name, peerUrls))
      .map(({ id }) => ({ name, memberId: id })),
  );
  if (next !== undefined) await moveLead(ctx, { name: pod, endpoint: own }, next);
}

export async function scaleTo(ctx: StepContext, view: EtcdClusterView, on: HostId, replicas: number): Promise<void> {
  await changeSet(ctx, view, on, { spec: { replicas } });
}

/**
 * Sets the partition, so that the controller updates the pods from this ordinal on. The API server rejects the change if somebody has changed the StatefulSet
 * since it was read.
 */
export async function updateFrom(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  partition: number,
): Promise<void> {
  const { resourceVersion } = statefulSetIn(view).live?.metadata ?? {};
  const spec = { updateStrategy: { rollingUpdate: { partition } } };
  await changeSet(ctx, view, on, { metadata: { resourceVersion }, spec });
}

export async function changeSet(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  patch: Readonly<Record<string, unknown>>,
): Promise<void> {
  const { live } = statefulSetIn(view);
  if (live === null) throw new KeelsonError('internal', 'there is no StatefulSet to change');
  const { name, namespace = 'default' } = live.metadata;
  const ref = { apiVersion: live.apiVersion, kind: live.kind, name, namespace };
  const answer = await ctx.kube.mergePatch({ on, signal: ctx.signal }, ref, patch);
  if (answer.is === 'ok') return;
  const why = answer.is === 'absent' ? 'it is gone' : answer.message;
  throw new KeelsonError('kube.refused', `StatefulSet ${name} was not changed: ${why}`);
}

/** Removes the volumes of a pod. Their data belongs to a member that etcd no longer lists. */
export async function removeClaims(ctx: StepContext, view: EtcdClusterView, on: HostId, pod: string): Promise<void> {
  for (const claim of claimsOf(etcdClusterFacts(view).claims, pod)) await removeObject(ctx, on, claim);
}

export function ordinalOf(pod: string): number {
  return Number(/\d+$/.exec(pod)?.[0]);
}

export function podParam(params: unknown): { pod: string } {
  const { pod } = (params ?? {}) as { pod?: unknown };
  if (typeof pod !== 'string' || !/-\d+$/.test(pod))
    throw new KeelsonError('internal', 'a planned step’s param pod is no pod of a StatefulSet');
  return { pod };
}
