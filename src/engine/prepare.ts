import type { FactRef } from '../facts/types.ts';
import { adviceOf } from '../model/advice.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import { type HostId, OPERATOR } from '../model/ids.ts';
import type { PlannedStep } from '../plan/types.ts';
import { waitFor } from '../ports/wait.ts';
import { isRiskier } from '../steps/lib/compare.ts';
import type { Risk } from '../steps/lib/types.ts';
import { traitsOf } from '../steps/registry.ts';
import { unreachableAmong } from './connection.ts';
import { rejoin } from './return-of-host.ts';
import type { RunContext } from './run-context.ts';
import { awaitHosts, interruptedWhile, noteOf, remaining, type StepRun, verdictOf } from './step-run.ts';

export type Prepared<V> = { is: 'apply'; view: V } | { is: 'satisfied' } | { is: 'refused'; error: KeelsonError };

/** Whether to apply a step. A refusal by the safety rules (`by: 'rules'`) may be temporary, for example while etcd elects a leader or a member starts. */
type Verdict<V> =
  Exclude<Prepared<V>, { is: 'refused' }> | { is: 'refused'; error: KeelsonError; by: 'judge' | 'rules' };

const RULES_GRACE_MS = 30_000;
const RULES_POLL = { from: 500, to: 2000 };

/**
 * Decides whether to apply a step. A safe step is applied if its facts have not changed since the plan was made. Its facts are read again first if a step that
 * it depends on has changed something. Before a step that is not safe, all facts that the safety rules use are read again, and all rules are checked.
 */
export async function prepare<V>(step: StepRun<V>, ctx: RunContext<V>): Promise<Prepared<V>> {
  const refs = await refsToRead(step, ctx);
  if (refs.length === 0) return fromKnown(step, ctx);
  let graceMs = RULES_GRACE_MS * (ctx.deps.limits.patience ?? 1);
  for (;;) {
    const looked = await look(step, ctx, refs, graceMs);
    if (looked.is !== 'gone' && looked.is !== 'late') return looked;
    if (looked.is === 'gone') {
      const back = await awaitHosts(step, ctx, looked.hosts);
      if (back instanceof KeelsonError) return { is: 'refused', error: back };
    } else if (graceMs >= ctx.deps.limits.hostReturnMs || !disturbed(ctx)) {
      return { is: 'refused', error: looked.error };
    }
    if (disturbed(ctx)) graceMs = Math.max(graceMs, ctx.deps.limits.hostReturnMs);
  }
}

/**
 * Decides whether to apply a step, without reading facts again. If the step's dependencies have changed nothing, the step is applied as planned. Otherwise it
 * is checked again against the stored facts.
 */
function fromKnown<V>(step: StepRun<V>, ctx: RunContext<V>): Prepared<V> {
  const view = ctx.store.current();
  const asPlanned = [...step.horizon.values()].every((moment) => moment === 0);
  return asPlanned ? { is: 'apply', view } : judge(step, ctx, view);
}

async function refsToRead<V>(step: StepRun<V>, ctx: RunContext<V>): Promise<readonly FactRef[] | 'all'> {
  const { on, risk } = step.planned;
  // A machine that was unreachable when the lock was taken, or at any time since, must get this run's fencing number first.
  const joining = on !== OPERATOR && !ctx.fenced.has(on);
  if (joining) await rejoin(ctx, on, noteOf(step, ctx), ctx.hard);
  if (risk !== 'safe') return ctx.deps.views.refsBefore(ctx.store.current(), on);
  if (joining || step.applies > 0 || step.losses > 0) return step.bound.reads;
  // A fact that this step needs may have become unknown after planning, because another step failed to read it. In that case, all of this step's facts are read
  // again.
  if (ctx.deps.views.problem(step.bound.reads, ctx.store.current(), on) !== null) return step.bound.reads;
  if (isBlind(step, ctx, ctx.store.current())) return step.bound.reads;
  return ctx.store.olderThan(step.bound.reads, (ref) => changedAt(ref, step.horizon));
}

/**
 * Returns the last time at which an earlier step may have made the fact `ref` outdated. This depends on the fact:
 * - etcd and the cluster: any step can change them.
 * - The vault: only a local step (`OPERATOR`) changes it.
 * - A machine: only a step on that machine changes it. Local steps also count for its `manifests` fact, because kubeadm's manifests depend on the vault,
 *   and for its `traits`, because a rollout closes the connections of pods.
 */
function changedAt(ref: FactRef, horizon: StepRun<unknown>['horizon']): number {
  if (ref === 'etcd' || ref === 'kube') return Math.max(0, ...horizon.values());
  const byOperator = horizon.get(OPERATOR) ?? 0;
  if (ref === 'vault') return byOperator;
  return Math.max(horizon.get(ref.on) ?? 0, ref.fact === 'manifests' || ref.fact === 'traits' ? byOperator : 0);
}

type Look<V> = Prepared<V> | { is: 'gone'; hosts: readonly HostId[] } | { is: 'late'; error: KeelsonError };

/** Reads the facts and judges the step. Repeats this for up to `graceMs` while the step is refused for a reason that may be temporary. */
async function look<V>(
  step: StepRun<V>,
  ctx: RunContext<V>,
  refs: readonly FactRef[] | 'all',
  graceMs: number,
): Promise<Look<V>> {
  let looks = 0;
  let refusal: KeelsonError | null = null;
  const waited = await waitFor<Look<V>>({
    until: async () => {
      looks += 1;
      const view = await ctx.store.read(refs, ctx.hard);
      const verdict = judge(step, ctx, view);
      if (verdict.is !== 'refused') return { is: 'met', value: verdict };
      const doubtful = ctx.deps.views.suspects(view, refs, ctx.deps.view);
      const hosts = await unreachableAmong(doubtful, ctx.deps.machines, ctx.hard);
      if (hosts.length > 0) return { is: 'met', value: { is: 'gone', hosts } };
      refusal = verdict.error;
      // A machine may have come back between the reading of facts and the reachability check. So unknown facts are read once more.
      const passing = verdict.by === 'rules' || (doubtful.size > 0 && looks === 1);
      if (!passing) return { is: 'met', value: { is: 'refused', error: verdict.error } };
      if (ctx.cancel.aborted)
        return { is: 'met', value: { is: 'refused', error: interruptedWhile(verdict.error.message) } };
      return { is: 'waiting', state: verdict.error.message };
    },
    everyMs: RULES_POLL,
    deadlineMs: graceMs,
    clock: ctx.deps.clock,
    signal: ctx.hard,
    onState: (state) => ctx.log.note(step.planned.id, `waiting: ${state}`),
  });
  if (waited.is === 'met') return waited.value;
  return { is: 'late', error: refusal ?? new KeelsonError('internal', waited.state) };
}

function judge<V>(step: StepRun<V>, ctx: RunContext<V>, view: V): Verdict<V> {
  const { planned, bound } = step;
  const check = verdictOf(step, view, ctx.deps.views);
  if (check.is === 'satisfied' && isBlind(step, ctx, view)) {
    const error = new KeelsonError('kube.unreachable', 'no API server of the cluster is ready', {
      action: 'Run keelson status to see why. When an API server is ready, run the same command again.',
    });
    return { is: 'refused', by: 'rules', error };
  }
  if (check.is === 'satisfied') return { is: 'satisfied' };
  if (check.is === 'blocked') return { is: 'refused', by: 'judge', error: fromFindings([check.finding]) };
  const risk = check.risk ?? bound.risk;
  if (isRiskier(risk, planned.risk) && !isBootstrapRun(ctx, view) && !precedesCluster(step, ctx)) {
    return { is: 'refused', by: 'judge', error: riskier(planned, risk, remaining(check)) };
  }
  if (planned.risk !== 'safe') {
    const refusals = ctx.deps.rules.flatMap((rule) => rule(planned, view)).filter((f) => f.severity === 'error');
    if (refusals.length > 0) return { is: 'refused', by: 'rules', error: fromFindings(refusals) };
  }
  return { is: 'apply', view };
}

/**
 * Whether the step's check needs an API server, and none is ready now although one was at planning time. That happens after the only etcd member has
 * restarted. The check then finds nothing to do, but only because it cannot see the cluster.
 */
function isBlind<V>({ planned, bound }: StepRun<V>, { deps: { views, view: first } }: RunContext<V>, view: V): boolean {
  const needsApi = traitsOf(planned).seenByApi === true && bound.reads.includes('kube');
  return needsApi && views.seesCluster(first) && !views.seesCluster(view);
}

/**
 * Whether the step applies manifests, and was planned while the cluster had no API server. Such a step may be riskier than planned: a restored backup may
 * already contain objects, and the planner could not see them.
 */
function precedesCluster<V>({ planned }: StepRun<V>, { deps: { views, view: first } }: RunContext<V>): boolean {
  return traitsOf(planned).appliesManifests === true && !views.seesCluster(first);
}

/**
 * Whether this run bootstraps the cluster, and keelson has not yet marked the cluster as ready for use. Such a cluster has no clients, so the run may restart
 * etcd members without disturbing anybody.
 */
function isBootstrapRun<V>(ctx: RunContext<V>, view: V): boolean {
  return ctx.deps.views.isBootstrapping(ctx.deps.view, view);
}

/** Whether any machine became unreachable during this run, or was rebooted since the plan was made. If so, its etcd member needs time to start. */
function disturbed<V>(ctx: RunContext<V>): boolean {
  return ctx.lost.size > 0 || ctx.deps.views.isRebooted(ctx.deps.view, ctx.store.current());
}

function fromFindings(findings: readonly Finding[]): KeelsonError {
  const [first] = findings;
  if (first === undefined) return new KeelsonError('internal', 'refused without a finding');
  const { code, message, host } = first;
  return new KeelsonError(code, message, { ...adviceOf(first), findings, ...(host === undefined ? {} : { host }) });
}

function riskier(planned: PlannedStep, risk: Risk, changes: string): KeelsonError {
  return new KeelsonError(
    'step.riskier',
    `the risk of this step was ${planned.risk} in the plan, but is now ${risk}: ${changes}`,
  );
}
