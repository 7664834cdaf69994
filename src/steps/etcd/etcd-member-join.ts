import { exitReason } from '../../diagnosis/exit-reason.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { FactRef, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { BEFORE_RESTORE, LET_GO } from '../../ports/commands/etcd/restore.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { lacksSpace } from '../../state/etcd/etcd-disk-space.ts';
import { formerDataDir } from '../../state/etcd/former-data-dir.ts';
import { damageOf, type Loss, lossOf } from '../../state/etcd/lost-member.ts';
import { hasNoVote, isLetGo, isToJoin } from '../../state/etcd/new-member.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { formerCluster } from '../../state/etcd/set-aside-data.ts';
import { verdictFor } from '../lib/compare.ts';
import { type Change, defineStep, type NoParams, type Risk, type StepVerdict } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { joinMember } from './join-member.ts';
import { resignLeadership } from './leadership.ts';
import { othersHaveSameData, retryStart } from './unreadable-data.ts';

const POLL_MS = 200;

function etcdMemberReads(_params: NoParams, on: HostId): readonly FactRef[] {
  const facts = (['files', 'record', 'manifests', 'etcdData', 'etcdProcess'] as const).map((fact) => ({ on, fact }));
  return [...facts, 'etcd', 'vault'];
}

/** Adds a machine to an external etcd that is in use. Machines join one at a time, because etcd allows only one learner. */
export const etcdMemberJoin = defineStep({
  kind: 'etcd-member-join',
  traits: { addsMember: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 30_000,
  title: (_params, on) => `add ${on} to the members of etcd`,
  reads: etcdMemberReads,
  judge: (_params, view, on) =>
    withDiskSpace(
      view,
      on,
      isToJoin(view, on) ? [{ summary: `${on} is promoted from learner to voter when it has all data` }] : [],
    ),
  apply: beginAnew,
});

/**
 * Replaces a member whose data is lost or unusable: the member joins again with empty data. Before the step runs, a safety rule checks with fresh facts that
 * the other members have a quorum.
 */
export const etcdMemberReplace = defineStep({
  kind: 'etcd-member-replace',
  traits: { addsMember: true, endsMember: true },
  risk: 'destructive',
  attempts: 3,
  settleMs: 30_000,
  stops: () => [],
  title: (_params, on) => `let etcd on ${on} rejoin, with the data of the others`,
  reads: etcdMemberReads,
  judge: (_params, view, on) => {
    const loss = lossOf(view, on);
    if (loss === null) return { is: 'satisfied' };
    const { dataDir } = view.desired.config.spec.etcd;
    const former = formerDataDir(view, on);
    const changes: Readonly<Record<Loss, readonly string[]>> = {
      elsewhere: [
        `remove it from etcd with ${former}, and add a new one, which gets the data of the others in ${dataDir}`,
      ],
      data: [
        `its data is gone: first check that ${dataDir} is not a mount point whose disk is missing`,
        'remove the old member from etcd, and add a new one',
      ],
      corrupt: ['its data differs from that of the others: remove it, and add a new member'],
      damaged: [
        `its data cannot be used: ${exitReason([damageOf(view, on) ?? ''])}`,
        'start it once more; if that fails, remove the old member from etcd, and add a new one',
        `keep the old data in ${dataDir}/${BEFORE_RESTORE}${LET_GO}`,
      ],
      removed: letGo(view, on),
      learner: ['it is promoted from learner to voter when it has all data'],
    };
    const member = view.desired.members.find(({ host }) => host === on);
    // After a restore, the member's old data lies aside, and it has no vote until it has rejoined. The step is then a plain join, which may run beside other steps.
    const risk = restoredOn(view) !== undefined && member !== undefined && hasNoVote(view, member) ? 'safe' : undefined;
    if (loss === 'data' && member !== undefined && (isLetGo(view, member) || risk === 'safe'))
      return withDiskSpace(
        view,
        on,
        [{ summary: 'add it as a new member, which copies the data of the others' }],
        risk,
      );
    const titles: Partial<Record<Loss, string>> = {
      elsewhere: `move etcd’s data on ${on} to ${dataDir}`,
      data: `replace the member of etcd on ${on}, whose data is gone`,
    };
    const title = titles[loss];
    const check = withDiskSpace(
      view,
      on,
      changes[loss].map((summary) => ({ summary })),
      loss === 'learner' ? risk : undefined,
    );
    return title === undefined || check.is !== 'needed' ? check : { ...check, title };
  },
  apply: beginAnew,
});

/**
 * Returns a check that lists `changes` as the step's work. If there are changes and the disk is full, blocks the step instead, because an etcd member cannot
 * start on a full disk. Moving the member's old data aside would free no space, because the data stays on the same disk.
 */
function withDiskSpace(view: View, on: HostId, changes: readonly Change[], risk?: Risk): StepVerdict {
  const full = changes.length === 0 ? null : lacksSpace(view, on);
  return full === null ? verdictFor(changes, risk) : { is: 'blocked', finding: full };
}

/** Returns the lines of the plan about the data of a member that was removed from etcd's member list. */
function letGo(view: View, on: HostId): readonly string[] {
  const folder = `${view.desired.config.spec.etcd.dataDir}/${BEFORE_RESTORE}${LET_GO}`;
  const data =
    formerCluster(view, on) === null
      ? 'this member was removed from etcd: move its old data'
      : 'its data is from before a restore, and may have writes that are newer than the backup: move it';
  return [`${data} to ${folder}`, 'add a new member, which copies the data of the others'];
}

async function beginAnew(_params: NoParams, ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (lossOf(view, on) === 'damaged') {
    await othersHaveSameData(ctx, view, on);
    if (await retryStart(ctx, view, on)) return;
  }
  await resignLeadership(ctx, view, on);
  await joinMember(ctx, view, on);
  await answers(ctx, view, on);
}

/** Waits until the new member answers a linearizable read. The next step relies on this. */
async function answers(ctx: StepContext, { desired }: View, on: HostId): Promise<void> {
  const member = desired.members.find(({ host }) => host === on);
  if (member === undefined) return;
  const within = desired.config.spec.timeouts.memberHealthy;
  const wait = { within, everyMs: POLL_MS, mayStop: true };
  const late = await waitUntil(ctx, wait, async () => {
    const read = await ctx.etcd.get(clientEndpoint(desired, member), 'keelson/probe', ctx.signal, {
      linearizable: true,
    });
    return read.is === 'ok' ? null : read.message;
  });
  if (late !== null)
    throw new KeelsonError(
      'etcd.not-healthy',
      `the new member of etcd on ${on} does not answer within ${within}: ${late}`,
      { host: on },
    );
}
