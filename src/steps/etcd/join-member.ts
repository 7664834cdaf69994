import { paths } from '../../desired/paths.ts';
import type { Member } from '../../desired/types.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { adviceOf } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { readInitialCluster, snapshotApplied } from '../../ports/commands/etcd/etcd.ts';
import { LET_GO, putAside } from '../../ports/commands/etcd/restore.ts';
import { makeDirectory } from '../../ports/commands/files/files.ts';
import { clearData, endStaticPod } from '../../ports/commands/reset/reset.ts';
import type { EtcdEndpoint, EtcdMember, Reply } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { undecidedData } from '../../state/etcd/corrupt-members.ts';
import { formerDataDir } from '../../state/etcd/former-data-dir.ts';
import { countsInVain, lossOf } from '../../state/etcd/lost-member.ts';
import { hasManifest, memberHealth } from '../../state/etcd/member-health.ts';
import { notMounted } from '../../state/etcd/missing-mount.ts';
import { isMember } from '../../state/etcd/new-member.ts';
import { factOf } from '../../state/fact.ts';
import { kubeletUnit } from '../kubernetes/kubelet/restart-kubelet.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { refuseEndedService } from '../lib/service.ts';
import { waitUntil } from '../lib/wait.ts';
import { whenConnected } from '../lib/when-connected.ts';
import { exchangeAgain, exchangeMember, makeManifest, placeMember, startOutsideKubelet } from './etcd-member.ts';

const POLL_MS = 100;
/** How often to check whether a member that does not answer still runs. */
const LOOK_MS = 3_000;

/**
 * Adds a machine to etcd, as a new member or in place of a member that has lost its data.
 * 1. The member runs as a learner in a standalone container, until it has copied the data.
 * 2. It is restarted as the kubelet's static pod, whose manifest cannot start a member without data.
 * 3. It is promoted to a voter.
 *
 * A learner left by an earlier attempt never had a vote, so it is replaced. kubeadm's phase etcd-join is not used: with kubeadm's manifest, a member that has
 * lost its data would start again, and vote with an empty log.
 */
export async function joinMember(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { desired } = view;
  const self = memberOf(view, on);
  // The disk may have been unmounted since the plan was made.
  // A new member copies the leader's data, which would then outvote other data that may be right.
  const [harm] = [...notMounted(view, on), ...undecidedData(view)];
  if (harm !== undefined) throw new KeelsonError(harm.code, harm.message, { host: on, ...adviceOf(harm) });
  // The join needs another healthy member to send its requests to. Members that a later step removes are considered too, because one of them may be the only
  // healthy one.
  const leaving = desired.leaving.flatMap(({ member, replaced }) => (member === null || replaced ? [] : [member]));
  const other = [...desired.members, ...leaving].find((m) => m.host !== on && memberHealth(view, m.host) === null);
  if (other === undefined)
    throw new KeelsonError('etcd.not-healthy', `no member of etcd is healthy, so ${on} cannot join`, {
      action: 'Run keelson status, and repair the existing etcd members. Then run the same command again.',
    });
  const joining = { ctx, view, on, self, through: clientEndpoint(desired, other) };
  const listed = await membersOf(joining);
  const known = listed.find(({ peerUrls }) => peerUrls.includes(self.peerUrl));
  const isLost = countsInVain(view, on) || lossOf(view, on) === 'elsewhere';
  // The member is already a voter, so only a missing static pod is created here. Other steps correct everything else.
  if (known?.isLearner === false && !isLost) return hasManifest(view, on) ? undefined : placeMember(ctx, view, on);
  if (known?.isLearner === true && (await follows(joining, known))) return promote(joining, known.id);
  const lost = desired.members.filter(({ host }) => (host === on ? isLost : countsInVain(view, host)));
  for (const one of listed) {
    const { id, isLearner, peerUrls } = one;
    // Learners and lost members are removed first: etcd allows only one learner, and refuses to add one while a voter is down. An existing learner is always
    // left over from an interrupted join.
    if (!isLearner && !lost.some((member) => isMember(one, member))) continue;
    const why = isLearner ? 'which is left over from an interrupted join' : 'which rejoins';
    ctx.note(`removes the member ${id} (${peerUrls.join(', ')}), ${why}`, 'important');
    const remove = () => ctx.etcd.memberRemove(joining.through, id, ctx.signal);
    told(on, 'does not remove a member', await whenConnected(ctx, remove));
  }
  ctx.note('etcd: a learner, until it has the data');
  await clear(joining);
  await promote(joining, await begin(joining));
}

interface Joining {
  ctx: StepContext;
  view: View;
  on: HostId;
  self: Member;
  through: EtcdEndpoint;
}

function memberOf({ desired }: View, on: HostId): Member {
  const member = desired.members.find((m) => m.host === on);
  if (member === undefined) throw new Error(`${on} is no member of etcd`);
  return member;
}

async function membersOf({ ctx, on, through }: Joining): Promise<readonly EtcdMember[]> {
  const { members } = told(
    on,
    'does not tell its members',
    await ctx.etcd.members(through, ctx.signal, { linearizable: true }),
  );
  return members;
}

/** Whether the listed member already runs on this machine as a static pod, and lacks only the promotion to a voter. */
async function follows({ ctx, view, on, self }: Joining, { id }: EtcdMember): Promise<boolean> {
  if (!hasManifest(view, on)) return false;
  const status = await ctx.etcd.status(clientEndpoint(view.desired, self), ctx.signal);
  return status.is === 'ok' && status.value.memberId === id;
}

/**
 * Stops etcd on the machine, and empties the data directory for the new member. Normally the old data is deleted, because the other members have the same data.
 *
 * If the old member is no longer in etcd's member list, its data is moved aside instead. That member may have been unreachable during a restore, and may have
 * the only copy of the writes since the backup. Unreadable data is moved aside too, because only a log line says that it is useless.
 */
async function clear({ ctx, view, on }: Joining): Promise<void> {
  const { dataDir } = view.desired.config.spec.etcd;
  const data = factOf(view, on, 'etcdData');
  const former = formerDataDir(view, on);
  if (hasManifest(view, on) || factOf(view, on, 'etcdProcess').is === 'running')
    await runOrThrow(ctx, endStaticPod(paths.manifest, former ?? dataDir));
  if (former !== null) await runOrThrow(ctx, clearData(former, 'remove'));
  const loss = lossOf(view, on);
  if (loss === 'removed' || loss === 'damaged') await runOrThrow(ctx, putAside(dataDir, LET_GO));
  if (data.is === 'data' || data.is === 'remains') await runOrThrow(ctx, clearData(dataDir, 'keep'));
  await runOrThrow(ctx, makeDirectory(dataDir, '700'));
}

/** Starts the new member, waits until the member runs as a static pod, and returns its id. */
async function begin(joining: Joining): Promise<string> {
  const { ctx, view, on, self, through } = joining;
  const made = await makeManifest(ctx, view, on, 'running');
  const added = await whenConnected(ctx, () => ctx.etcd.memberAdd(through, self.peerUrl, ctx.signal));
  const { id, members } = told(on, 'takes no further member', added);
  // `initial-cluster` must list all members, but only at the member's first start.
  const list = members.map((m) => `${m.id === id ? self.name : m.name}=${m.peerUrls[0]}`).join(',');
  const argv = manifestCommand(made.text).map((arg) =>
    arg.startsWith('--initial-cluster=') ? `--initial-cluster=${list}` : arg,
  );
  await startOutsideKubelet(ctx, view, made.text, argv);
  let nextLook = ctx.clock.monotonicMs() + LOOK_MS;
  await until(joining, 'does not follow the others', async () => {
    // A snapshot swallows the member's announcement of itself. The member answers no client until it repeats that, after 7 s or at its next start.
    if ((await runRead(ctx.host, snapshotApplied(), ctx.signal)).stdout.trim() === 'applied') return null;
    const status = await ctx.etcd.status(clientEndpoint(view.desired, self), ctx.signal);
    if (status.is === 'failed' && ctx.clock.monotonicMs() > nextLook) {
      await refuseEnded(joining);
      nextLook = ctx.clock.monotonicMs() + LOOK_MS;
    }
    if (status.is === 'failed') return status.message;
    const { leaderId, raftAppliedIndex } = status.value;
    return leaderId === null || raftAppliedIndex === '0' ? 'it has heard of no leader' : null;
  });
  ctx.note('etcd: handing the member over to the kubelet');
  await (lossOf(view, on) === null ? exchangeMember : exchangeAgain)(ctx, view, on, made);
  return id;
}

/** Rejects when the member's container has exited. A member that cannot reach the other members exits after a while, and nothing restarts it. */
async function refuseEnded({ ctx, on }: Joining): Promise<void> {
  const { stdout } = await runRead(ctx.host, readInitialCluster(), ctx.signal);
  const said = exitReason(stdout.split('\n'));
  if (said === '') return;
  throw new KeelsonError(
    'etcd.ends',
    `the new member of etcd on ${on} exited while it was joining the other members: ${said}`,
    {
      host: on,
      action: `Check that ${on} and the other members reach one another on etcd’s ports, and that ${on} connects from the address that cluster.yaml gives it (ip route get shows it). Then run the same command again.`,
      output: stdout,
    },
  );
}

async function promote(joining: Joining, id: string): Promise<void> {
  const { ctx, view, self, through } = joining;
  const isPromoted = async (): Promise<string | null> => {
    // etcd promotes a learner that has the log, even while it is down. Beside a single voter, that would cost the quorum.
    const status = await ctx.etcd.status(clientEndpoint(view.desired, self), ctx.signal);
    if (status.is === 'failed') return `it does not answer: ${status.message}`;
    const promoted = await ctx.etcd.memberPromote(through, id, ctx.signal);
    if (promoted.is === 'ok') return null;
    // The member may have been promoted although the answer was lost, so etcd's member list decides.
    const now = (await membersOf(joining)).find((m) => m.id === id);
    return now?.isLearner === false ? null : promoted.message;
  };
  // If the promotion times out, the kubelet is checked too, because it now runs the learner. etcd's error would not reveal that the kubelet has exited.
  await until(joining, 'gets no vote', isPromoted, () => refuseEndedService(ctx, view, kubeletUnit));
}

/**
 * Polls `look` until it returns null. Until then, `look` returns the reason for waiting. Rejects with the last reason after the timeout `memberHealthy`. Just
 * before that, it calls `explain`, which may reject with a more precise error.
 */
async function until(
  { ctx, view, on }: Joining,
  fails: string,
  look: () => Promise<string | null>,
  explain?: () => Promise<void>,
): Promise<void> {
  const within = view.desired.config.spec.timeouts.memberHealthy;
  const wait = { within, everyMs: POLL_MS, mayStop: false };
  const why = await waitUntil(ctx, wait, look);
  if (why === null) return;
  await explain?.();
  throw new KeelsonError('etcd.not-healthy', `the new member of etcd on ${on} ${fails} within ${within}: ${why}`, {
    host: on,
  });
}

function told<T>(on: HostId, fails: string, reply: Reply<T>): T {
  if (reply.is === 'ok') return reply.value;
  const code = reply.reason === 'unhealthy-cluster' ? 'safety.quorum' : 'etcd.not-healthy';
  throw new KeelsonError(code, `etcd ${fails} while ${on} joins: ${reply.message}`, { host: on });
}
