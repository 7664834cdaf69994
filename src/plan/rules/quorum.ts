import type { View } from '../../facts/types.ts';
import { addMember, advise, runAgain } from '../../model/advice.ts';
import { refusal } from '../../model/finding.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { undecidedData } from '../../state/etcd/corrupt-members.ts';
import { isCutOff } from '../../state/etcd/cut-off-member.ts';
import { cannotVote } from '../../state/etcd/moved-member.ts';
import { voters } from '../../state/etcd/new-member.ts';
import { quorumMargin } from '../../state/etcd/quorum.ts';
import { mayStopEtcd } from '../../state/history.ts';
import { memberLags } from '../../state/keys/rotation.ts';
import { traitsOf } from '../../steps/registry.ts';
import type { PlannedStep, SafetyRule } from '../types.ts';
import { endsMember } from './ends-member.ts';
import { listAgain } from './member-removal.ts';
import { renewsWithoutMinority } from './renews-only.ts';

function etcdGoesOn(step: PlannedStep, view: View): boolean {
  const { sparesEtcd = false } = traitsOf(step);
  return typeof sparesEtcd === 'boolean' ? sparesEtcd : sparesEtcd(view, step.on);
}

/**
 * Refuses a step unless the healthy voters on the other machines have a quorum, according to facts read right before the step. An unhealthy member may still be
 * repaired if that cannot cost a vote. This is so in four cases: its etcd keeps running during the step, its etcd is already down, the other members cannot
 * reach it, or too few members run for a quorum anyway.
 */
export const quorum: SafetyRule = (step, view) => {
  if (endsMember(step) || !isBootstrapped(view.desired.cluster.phase)) return [];
  if (traitsOf(step).besideEtcd === true) return [];
  // A single-member etcd has no quorum to keep. The person who approves the plan accepts that etcd is unavailable for a moment.
  if (voters(view).length === 1) return [];
  const { stay, need, healthy } = quorumMargin(view, step.on);
  // A member compares its data with the others' when it starts, and exits if they differ.
  const undecided = healthy && !etcdGoesOn(step, view) ? undecidedData(view) : [];
  if (undecided.length > 0) return undecided;
  if (stay >= need || renewsWithoutMinority(step, view)) return [];
  // In a two-member etcd, the other member alone is never a quorum. A step is still allowed if it keeps etcd running. Otherwise the members could never get new
  // certificates, and would fail when the present ones expire.
  if (
    healthy &&
    voters(view).length === 2 &&
    (etcdGoesOn(step, view) || (mayStopEtcd(view) && memberLags(view, step.on)))
  )
    return [];
  if (!healthy && (etcdGoesOn(step, view) || cannotVote(view, step.on) || mayVote(view) < need)) return [];
  // If etcd's CA is replaced without a transition period (`outright`), no order of restarts keeps a quorum. So the step is allowed on a member that still has
  // to restart with the new CA.
  if (!healthy && isCutOff(view, step.on)) return [];
  const message = `“${step.title}” would leave ${stay} healthy ${stay === 1 ? 'voter' : 'voters'}; the quorum is ${need}`;
  const found = refusal('safety.quorum', message, step.on);
  // Waiting does not help if etcd has only two members. So the advice is to add a third member.
  const isOfTwo = healthy && stay === 1 && voters(view).length === 2;
  return [{ ...found, ...(isOfTwo ? OF_TWO : listAgain(view)) }];
};

const OF_TWO = advise`etcd has two members, and needs both. ${addMember}, and ${runAgain}: it joins first.`;

function mayVote(view: View): number {
  return voters(view).filter((m) => !cannotVote(view, m.host)).length;
}
