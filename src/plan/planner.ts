import type { View } from '../facts/types.ts';
import type { ErrorCode } from '../model/codes.ts';
import type { Finding } from '../model/finding.ts';
import { type Digest, type HostId, OPERATOR, type StepId } from '../model/ids.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { quorumMargin } from '../state/etcd/quorum.ts';
import { hasRepairableCertificates } from '../state/keys/certificates.ts';
import { isUnreachable } from '../state/nodes/leaving-machine.ts';
import { etcdCertificates } from '../steps/etcd/etcd-certificates.ts';
import type { BoundStep, Step, StepVerdict } from '../steps/lib/types.ts';
import { isOptional, traitsOf } from '../steps/registry.ts';
import { budgetOf } from './budget.ts';
import type { Candidate, StepKey, StepKeys } from './candidate.ts';
import { endpointPause } from './endpoint-pause.ts';
import { factProblem } from './facts.ts';
import { followUpOf } from './follow-up.ts';
import { plannedView } from './left-out-workers.ts';
import { plannedStep, sealPlan } from './make-plan.ts';
import { withoutMinority } from './minority.ts';
import type { Policy } from './policy.ts';
import { rootEditors } from './root-editors.ts';
import { endsMember } from './rules/ends-member.ts';
import { forgottenIn, leavingHostOf } from './rules/member-removal.ts';
import { renewsWithoutMinority } from './rules/renews-only.ts';
import type { Stage } from './stage.ts';
import type { Intent, LeavingMachine, PlannedStep, PlanResult } from './types.ts';
import { untestedVersion } from './untested-version.ts';
import { type Lack, lackedBy, lacksIn, type Wait, waitOf, withoutWaits } from './waiting.ts';
import { workflowOf } from './workflows/index.ts';

/**
 * Plans a run: decides which steps are needed, in which order they run, and whether they are allowed. Also returns the view that the plan is based on, which
 * leaves out workers that are unreachable or postponed.
 */
export function plan(
  all: View,
  intent: Intent,
  policy: Policy,
  config: Digest,
  now: string,
): { result: PlanResult; view: View } {
  const view = plannedView(all, intent);
  const whole = planFor(view, intent, policy, config, now);
  const part = (stages: readonly Stage[]) =>
    planFor(view, intent, { ...policy, refusals: () => [] }, config, now, stages);
  return { result: withoutMinority(whole, view, intent, part), view };
}

function planFor(
  view: View,
  intent: Intent,
  policy: Policy,
  config: Digest,
  now: string,
  only?: readonly Stage[],
): PlanResult {
  const lacks = lacksIn(view);
  const early = policy.refusals(view, intent);
  const restShown = intent.kind === 'apply' && intent.restartFounding !== true && early.every(isOfOneMachine);
  if (early.length > 0 && !restShown)
    return { ok: false, refusals: unique(early), warnings: lacks.map(({ finding }) => finding) };

  const workflow = workflowOf(intent);
  const stages = only ?? workflow.stages(view, intent, policy);
  const judged = stages.flatMap((stage) =>
    stage.candidates.map((candidate) => judge(candidate, stage.view, policy, lacks)),
  );
  const waits = judged.flatMap((j) => (j.is === 'waits' ? [j] : []));
  const drafts = judged.flatMap((j) => (j.is === 'needed' || (j.is === 'waits' && j.holdsOthers) ? [j] : []));
  const ordered = order(
    drafts,
    stages.flatMap((stage) => stage.candidates),
    view,
  );
  const { steps, warnings: leftOut, refusals: unmet } = withoutWaits(ordered, { lacks, waits }, view, intent);
  const ahead = stages.flatMap((stage) => (stage.ahead ?? []).map((one) => judge(one, stage.view, policy, lacks)));
  const refusals = [...unmet, ...[...judged, ...ahead].flatMap((j) => (j.is === 'refused' ? [j.finding] : []))];
  if (early.length > 0) {
    const hosts = new Set(early.map((f) => f.host));
    return {
      ok: false,
      refusals: unique([...early, ...unmet]),
      warnings: leftOut,
      wanted: steps.filter((s) => !hosts.has(s.on)),
    };
  }
  // A rotation first changes the vault, and only then runs its risky steps. So the safety rules are checked against the state that is expected at the first
  // risky step. The engine does the same during the run.
  const atRisk =
    intent.kind === 'rotate'
      ? stages.find((stage) => drafts.some((d) => d.step.risk !== 'safe' && stage.candidates.includes(d.candidate)))
          ?.view
      : view;
  if (unmet.length === 0 && !beginsRefused(judged)) refusals.push(...ruleFindings(steps, atRisk ?? view, policy));
  if (steps.length === 0) refusals.push(...(workflow.awaited?.(view, intent) ?? []));
  if (refusals.length > 0) return { ok: false, refusals: unique(refusals), warnings: leftOut, wanted: steps };
  const warnings = [
    ...leftOut,
    ...untestedVersion(view.desired.config),
    ...endpointPause(steps, view),
    ...rootEditors(steps, view),
    ...(workflow.warnings?.(view, intent) ?? []),
  ];
  // A further plan would build on the steps that wait. An optional step may fail in every plan, so it is no reason for another one.
  const required = steps.filter((step) => !isOptional(step, view));
  const later =
    steps.length < ordered.length ? undefined : followUpOf(required, view, intent, workflow.followUps?.(view));
  const besides = { leaving: leavingIn(steps, view), later };
  return { ok: true, plan: sealPlan(intent, { config, at: now }, steps, besides), warnings };
}

/** Whether the refusal concerns only one machine. If so, the steps on all other machines can still be shown. */
function isOfOneMachine({ code, host }: Finding): boolean {
  return (
    host !== undefined && (code.startsWith('host.') || code === 'safety.data-gone' || code === 'safety.not-mounted')
  );
}

/** A step that is needed. Its dependencies are resolved later, after all candidates are judged. */
interface Draft {
  candidate: Candidate;
  step: PlannedStep;
}

type Judged =
  | { is: 'satisfied' }
  | ({ is: 'needed' } & Draft)
  | ({ is: 'waits' } & Draft & Wait)
  | { is: 'refused'; finding: Finding; risk: PlannedStep['risk'] };

function judge(candidate: Candidate, view: View, policy: Policy, lacks: readonly Lack[]): Judged {
  const bound = bind(policy.kinds, candidate);
  const problem = factProblem(bound.reads, view, candidate.on);
  if (problem !== null) return { is: 'refused', finding: problem, risk: bound.risk };
  const lacked = lackedBy(candidate, view, lacks);
  // Risky steps run in turn, but none has to wait for its turn behind a worker's step that cannot be judged.
  const check: StepVerdict =
    lacked?.canJudge === false
      ? { is: 'needed', changes: [], risk: isWorker(view, candidate.on) ? 'safe' : bound.risk }
      : bound.judge(view);
  if (check.is === 'satisfied') return check;
  if (check.is === 'blocked') {
    const wait = waitOf(check, candidate, view);
    if (wait === null) return { is: 'refused', finding: check.finding, risk: bound.risk };
    return { is: 'waits', candidate, step: plannedStep(candidate, bound, { is: 'needed', changes: [] }), ...wait };
  }
  const draft = { candidate, step: plannedStep(candidate, bound, check) };
  return lacked === null ? { is: 'needed', ...draft } : { is: 'waits', ...draft, ...lacked };
}

function isWorker({ desired }: View, on: HostId): boolean {
  return desired.nodes.some(({ host, role }) => host === on && role === 'worker');
}

function bind(kinds: readonly Step[], candidate: Candidate): BoundStep {
  const kind = kinds.find((k) => k.kind === candidate.kind);
  if (kind === undefined) throw new Error(`no step kind ${candidate.kind}`);
  return kind.bind(candidate.params, candidate.on);
}

/**
 * Resolves the dependencies of the needed steps. A dependency on an already satisfied step is replaced by that step's own `needs`. Steps that are not safe run
 * one after the other, in the order of the candidates. The exception is steps that share a disruption budget: they are ordered only by their own `needs`.
 */
function order(drafts: readonly Draft[], candidates: readonly Candidate[], view: View): PlannedStep[] {
  const byKey = new Map(candidates.map((c) => [c.key, c]));
  const kept = new Map(drafts.map((d) => [d.candidate.key, d]));
  // Caches the resolved dependencies, because in a large cluster many dependency paths lead to the same step.
  const stands = new Map<string, readonly StepId[]>();
  const standsFor = (key: StepKey): readonly StepId[] => {
    const known = stands.get(key);
    if (known !== undefined) return known;
    const candidate = byKey.get(key);
    if (candidate === undefined) throw new Error(`a step needs ${key}, which is none`);
    const own = kept.get(key);
    const made = own === undefined ? [...resolve(candidate.needs)] : [own.step.id];
    stands.set(key, made);
    return made;
  };
  const resolve = (keys: StepKeys): Set<StepId> => new Set(keys.flatMap(standsFor));
  const steps: PlannedStep[] = [];
  let previous: StepId | null = null;
  for (const { candidate, step } of drafts) {
    const needs = resolve(candidate.needs);
    const budget = budgetOf(step, view);
    if (step.risk !== 'safe' && budget === undefined) {
      if (previous !== null) needs.add(previous);
      previous = step.id;
    }
    steps.push({ ...step, needs: [...needs], ...(budget === undefined ? {} : { budget }) });
  }
  const later = behindJoins(steps);
  return steps.map((step) =>
    step.risk !== 'safe' && step.budget === undefined && !later.has(step.id) && keepsQuorum(step, view)
      ? { ...step, quorum: quorumMargin(view, step.on) }
      : step,
  );
}

/** Whether the quorum must be checked before this step. That is the case if etcd is bootstrapped, and the step disturbs a member that stays in the cluster. */
function keepsQuorum(step: PlannedStep, view: View): boolean {
  const disturbs = step.on !== OPERATOR && !endsMember(step) && traitsOf(step).besideEtcd !== true;
  return disturbs && isBootstrapped(view.desired.cluster.phase) && !renewsWithoutMinority(step, view);
}

/**
 * Returns the steps that add an etcd member, such as the join of a stacked control plane, and all steps that depend on them. The plan gives no quorum margin
 * for these steps, because the new member will change the quorum.
 */
function behindJoins(steps: readonly PlannedStep[]): ReadonlySet<StepId> {
  const found = new Set<StepId>();
  for (const { id, kind, needs } of steps)
    if (traitsOf({ kind }).addsMember === true || needs.some((need) => found.has(need))) found.add(id);
  return found;
}

/**
 * Checks the safety rules only for the first step that is not safe, because later steps will run with other facts. The engine checks the rules again before
 * each step. If all steps were checked here, a plan that first repairs a member and then continues would be refused.
 */
function ruleFindings(steps: readonly PlannedStep[], view: View, policy: Policy): Finding[] {
  const later = behindJoins(steps);
  const careful = steps.filter((s) => s.risk !== 'safe' && !later.has(s.id));
  const found = careful.slice(0, 1).flatMap((step) => policy.rules.flatMap((rule) => rule(step, view)));
  // Damaged certificates may be the reason why etcd members are unhealthy. So a plan that first replaces these certificates is not refused because of unhealthy
  // members.
  const isRepair = steps.some(
    (s) => s.kind === etcdCertificates.kind && s.risk === 'safe' && hasRepairableCertificates(view, s.on),
  );
  // The refusal `safety.others-down` says that a component on another control plane is down. It is dropped if the plan first repairs a possible cause, such as
  // a missing kubeconfig.
  const putsBack = steps.some((s) => s.risk === 'safe' && traitsOf(s).putsBack === true);
  return found.filter(({ code }) => !(isRepair && OF_HEALTH.has(code)) && !(putsBack && code === 'safety.others-down'));
}

/**
 * Whether the plan's first disruptive or destructive step was refused. If so, the planner does not check the safety rules for the later steps, because these
 * depend on the refused step. For example, the reset of a node depends on its cordon.
 */
function beginsRefused(judged: readonly Judged[]): boolean {
  const careful = judged.find((j) => j.is !== 'satisfied' && (j.is === 'refused' ? j.risk : j.step.risk) !== 'safe');
  return careful?.is === 'refused';
}

const OF_HEALTH: ReadonlySet<ErrorCode> = new Set(['safety.quorum', 'safety.others-unhealthy']);

function leavingIn(steps: readonly PlannedStep[], view: View): readonly LeavingMachine[] {
  return view.desired.leaving
    .filter(({ host, role, replaced }) => {
      // A dead load balancer machine counts as leaving although it has no steps itself: the other machines remove it from their configuration.
      const forgotten = role === 'load-balancer' && isUnreachable(view, host);
      return steps.some(
        (step) =>
          (step.on === host && !replaced && traitsOf(step).restores !== true) ||
          leavingHostOf(step) === host ||
          (forgotten && forgottenIn(step).includes(host)),
      );
    })
    .map(({ host, address, role, replaced }) => ({
      host,
      address,
      role,
      answers: !isUnreachable(view, host),
      replaced,
    }));
}

function unique(findings: readonly Finding[]): Finding[] {
  const seen = new Set<string>();
  return findings.filter((f) => {
    const key = `${f.code} ${f.host ?? ''} ${f.message}`;
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}
