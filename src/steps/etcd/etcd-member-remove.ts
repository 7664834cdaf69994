import type { Desired, Member } from '../../desired/types.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { currentLists } from '../../state/etcd/member-lists.ts';
import { isMember } from '../../state/etcd/new-member.ts';
import { isLeader } from '../../state/etcd/quorum.ts';
import { leavingMachine, listedAs } from '../../state/nodes/leaving-machine.ts';
import { type NodeParams, nodeParams, type StoredNode } from '../kubernetes/node/node-params.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { whenConnected } from '../lib/when-connected.ts';
import { transferLeadership } from './leadership.ts';

/** How long to wait for the new leader. An election takes 1 to 2 s. */
const LEADER_MS = 5_000;
const POLL_MS = 100;

/**
 * Removes a stacked member from etcd, through a member that stays. If the leaving member is the leader, it first transfers the leadership. A safety rule checks
 * with fresh facts that the remaining members keep the quorum.
 */
export const etcdMemberRemove = defineStep<NodeParams, StoredNode>({
  kind: 'etcd-member-remove',
  traits: { changesCluster: true },
  risk: 'destructive',
  attempts: 3,
  settleMs: 15_000,
  parse: nodeParams,
  stops: () => [],
  title: ({ host }) => `remove ${host} from the members of etcd`,
  // `machineId` is set when a new machine has taken over the host name. The step then also reads whether the new machine has etcd data. If so, the member with
  // this name is already the new machine's, and must stay.
  reads: ({ host, machineId }) => [
    'etcd',
    'vault',
    ...(machineId === undefined ? [] : [{ on: host, fact: 'etcdData' as const }]),
  ],
  judge: ({ host }, view) => {
    const entry = listedAs(view, leavingMachine(view, host));
    if (entry === null) return { is: 'satisfied' };
    if (entry === 'unknown') {
      const code = 'safety.unknown-fact';
      const message = `cannot tell whether etcd counts ${host} as a member: no member that stays answers`;
      const action = `Check that etcd runs on the machines that stay. If etcd was stopped there, put ${host} back into cluster.yaml and run keelson apply, which starts etcd. Afterwards keelson apply can remove ${host}.`;
      return { is: 'blocked', finding: { code, severity: 'error', message, action } };
    }
    const changes: Change[] = isLeader(view, host) ? [{ summary: 'transfer leadership to another member' }] : [];
    return { is: 'needed', changes: [...changes, { summary: `remove member ${entry.id} of ${host} from etcd` }] };
  },
  apply: async ({ host }, ctx, view) => {
    const { desired } = view;
    const leaving = leavingMachine(view, host);
    const { member } = leaving;
    const entry = listedAs(view, leaving);
    if (member === null || entry === null || entry === 'unknown') return;
    const through = healthyBesides(view, member);
    if (isLeader(view, host)) await handOver(ctx, view, member, through);
    await remove(ctx, desired, through, entry, host);
  },
});

/** Removes a stopped member of cluster.yaml from etcd, if etcd still lists it. */
export async function removeMemberOf(ctx: StepContext, view: View, member: Member): Promise<void> {
  const [entry] = currentLists(view).flatMap((list) => list.filter((one) => isMember(one, member)));
  if (entry !== undefined) await remove(ctx, view.desired, healthyBesides(view, member), entry, member.host);
}

/** Returns the member that gets a removal request. Members that leave in a later step count too: when all are replaced at once, they may be the only healthy ones. */
function healthyBesides(view: View, member: Member): Member {
  const { leaving, members } = view.desired;
  const later = leaving.flatMap((other) => (other.member === null || other.replaced ? [] : [other.member]));
  const through = [...members, ...later].find((other) => other !== member && memberHealth(view, other.host) === null);
  if (through !== undefined) return through;
  throw new KeelsonError(
    'etcd.not-healthy',
    `keelson cannot remove ${member.host} from etcd: no other member is healthy`,
    {
      action: 'Run keelson status, and repair the other etcd members. Then run the same command again.',
    },
  );
}

/**
 * Transfers the leadership to the member `to`, and waits until `to` reports itself as the leader. The wait is needed because the removal request is sent to
 * `to`.
 */
async function handOver(ctx: StepContext, view: View, from: Member, to: Member): Promise<void> {
  const next = await transferLeadership(ctx, view, from, to);
  if (next === null) return;
  await waitUntil(ctx, { withinMs: LEADER_MS, everyMs: POLL_MS, mayStop: false }, async () => {
    const now = await ctx.etcd.status(clientEndpoint(view.desired, to), ctx.signal);
    return now.is === 'ok' && now.value.leaderId === next ? null : 'another one leads';
  });
}

async function remove(
  ctx: StepContext,
  desired: Desired,
  through: Member,
  { id }: EtcdMember,
  host: HostId,
): Promise<void> {
  const removed = await whenConnected(ctx, () =>
    ctx.etcd.memberRemove(clientEndpoint(desired, through), id, ctx.signal),
  );
  if (removed.is === 'ok') return;
  const code = removed.reason === 'unhealthy-cluster' ? 'safety.quorum' : 'etcd.not-healthy';
  throw new KeelsonError(code, `etcd on ${through.name} refused to remove ${host}: ${removed.message}`, {
    host: through.host,
  });
}
