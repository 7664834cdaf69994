import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { type HostId, OPERATOR, type StepId } from '../model/ids.ts';
import type { Plan, PlannedStep } from '../plan/types.ts';
import { mayStartAfterFailure } from '../plan/workers.ts';
import { type EventLog, eventLog } from './event-log.ts';
import { lockKept } from './lock-kept.ts';
import { hostGates, machineOf, type RunContext } from './run-context.ts';
import { FINAL, runStep } from './run-step.ts';
import { assertRunnable, nextToStart } from './schedule.ts';
import { newStepRun, type StepRun, withStepAndHost } from './step-run.ts';
import { turns } from './turns.ts';
import type { EngineDeps, RunOutcome, RunSignals, StepEnd } from './types.ts';
import { viewStore } from './view-store.ts';

/**
 * Runs a plan. Each step's `step.started` event is written to the journal on disk before the step changes anything. The promise resolves even when the run
 * fails or is interrupted. It rejects only for an invalid plan, and does so before anything is written to the journal.
 */
export async function executePlan<V>(plan: Plan, deps: EngineDeps<V>, signals: RunSignals): Promise<RunOutcome<V>> {
  const hard = new AbortController();
  const ended: { by?: KeelsonError; step?: StepId } = {};
  const abort = (error: KeelsonError, step?: StepId) => {
    if (ended.by !== undefined) return;
    ended.by = error;
    if (step !== undefined) ended.step = step;
    hard.abort(error);
  };
  const log = eventLog({
    run: deps.holder.run,
    clock: deps.clock,
    journal: deps.journal,
    emit: deps.emit,
    onFailure: (error) => abort(asKeelsonError(error)),
  });
  const fenced = new Set(deps.locked);
  const ctx: RunContext<V> = {
    deps,
    log,
    store: viewStore(deps.view, deps.readView, deps.views),
    hard: hard.signal,
    cancel: signals.cancel,
    abort,
    gate: hostGates(),
    turns: turns(),
    fenced,
    lost: new Set(),
    kept: lockKept(deps, fenced, hard.signal),
  };
  const steps = bindSteps(plan, ctx);

  const onStop = () =>
    abort(
      new KeelsonError('interrupted', 'keelson stopped at once; the result of the steps that were running is unknown'),
    );
  if (signals.stop.aborted) onStop();
  signals.stop.addEventListener('abort', onStop, { once: true });
  try {
    await recordStart(plan, deps, log);
    return await finish(plan, await runAll(plan, steps, ctx, ended), ctx, ended.by);
  } finally {
    signals.stop.removeEventListener('abort', onStop);
    await log.close();
  }
}

function bindSteps<V>(plan: Plan, ctx: RunContext<V>): ReadonlyMap<StepId, StepRun<V>> {
  assertRunnable(plan.steps);
  const kinds = new Map(ctx.deps.kinds.map((k) => [k.kind, k]));
  return new Map(
    plan.steps.map((planned) => {
      const kind = kinds.get(planned.kind);
      if (kind === undefined)
        throw new KeelsonError('internal', `the plan holds a step of unknown kind ${planned.kind}`);
      if (planned.on !== OPERATOR) machineOf(ctx, planned.on);
      return [planned.id, newStepRun(planned, kind.bind(planned.params, planned.on))];
    }),
  );
}

async function recordStart(plan: Plan, deps: Pick<EngineDeps, 'holder' | 'cluster'>, log: EventLog): Promise<void> {
  const { command, user, operator, fence } = deps.holder;
  const steps = plan.steps.map(({ id, kind, on, title, risk, needs }) => ({ id, kind, on, title, risk, needs }));
  // A failed journal write is ignored here, because `onFailure` has already aborted the run.
  await log
    .record({
      type: 'run.started',
      command,
      cluster: deps.cluster,
      user,
      operator,
      plan: { digest: plan.digest, steps },
      fence,
    })
    .catch(() => {});
}

type Ended = { by?: KeelsonError; step?: StepId };

interface Results {
  ends: ReadonlyMap<StepId, StepEnd>;
  /** The optional steps that have failed, or that need one that has. The run succeeds without them. */
  givenUp: ReadonlySet<StepId>;
}

async function runAll<V>(
  plan: Plan,
  steps: ReadonlyMap<StepId, StepRun<V>>,
  ctx: RunContext<V>,
  ended: Ended,
): Promise<Results> {
  const ends = new Map<StepId, StepEnd>();
  const left = [...plan.steps];
  const done = new Set<StepId>();
  const running = new Map<StepId, { planned: PlannedStep; end: Promise<void> }>();
  const failed: PlannedStep[] = [];
  const givenUp = new Set<StepId>();
  const isOptional = (step: PlannedStep): boolean => ctx.deps.views.isOptional(step, ctx.store.current());
  const { question } = ctx.deps;
  const inUse = ctx.deps.views.inUse(ctx.deps.view);
  const isWorker = (host: HostId): boolean => ctx.deps.machines.get(host)?.lock.counts === false;

  async function runOne(step: StepRun<V>): Promise<void> {
    const end = await endOf(step, ctx, ended);
    ends.set(step.planned.id, end);
    if (end.outcome === 'failed' && !FINAL.has(end.error.code) && isOptional(step.planned))
      givenUp.add(step.planned.id);
    if ('error' in end && !givenUp.has(step.planned.id)) failed.push(step.planned);
    else done.add(step.planned.id);
    ctx.turns.ended(step.planned.id, done.has(step.planned.id));
    await recordEnd(step, end, ctx.log);
    running.delete(step.planned.id);
  }

  for (;;) {
    for (;;) {
      if (ctx.cancel.aborted || ctx.hard.aborted) break;
      const planned = nextToStart(
        failed.length === 0 ? left : left.filter(mayStartAfterFailure(failed, isWorker, inUse)),
        [...running.values()].map((r) => r.planned),
        done,
        ctx.deps.limits,
      );
      const step = planned === undefined ? undefined : steps.get(planned.id);
      if (planned === undefined || step === undefined) break;
      // A step that needs confirmation is unsafe, and so runs alone. Waiting for the user's answer therefore delays no other step.
      if (planned.id === question?.before && !(await isConfirmed(question, ctx))) return { ends, givenUp };
      left.splice(left.indexOf(planned), 1);
      if (planned.needs.some((id) => givenUp.has(id)) && isOptional(planned)) {
        givenUp.add(planned.id);
        done.add(planned.id);
        continue;
      }
      step.horizon = horizonOf(planned, steps);
      running.set(planned.id, { planned, end: runOne(step) });
    }
    if (running.size === 0) return { ends, givenUp };
    await Promise.race([...running.values()].map((r) => r.end));
  }
}

/** Asks the user to confirm a step. An interrupted question counts as declined. */
async function isConfirmed<V>({ confirm }: NonNullable<EngineDeps['question']>, ctx: RunContext<V>): Promise<boolean> {
  return (await unlessAborted(confirm(), ctx.hard).catch(() => false)) && !ctx.cancel.aborted;
}

function horizonOf<V>(planned: PlannedStep, steps: ReadonlyMap<StepId, StepRun<V>>): StepRun<V>['horizon'] {
  const found = new Map<StepRun<V>['planned']['on'], number>();
  for (const id of planned.needs) {
    const needed = steps.get(id);
    if (needed === undefined) continue;
    const own: [StepRun<V>['planned']['on'], number] = [needed.planned.on, needed.appliedAt];
    for (const [place, moment] of [...needed.horizon, own]) found.set(place, Math.max(found.get(place) ?? 0, moment));
  }
  return found;
}

/** Runs a step and returns its result. When the run is stopped, the step is abandoned, because a call to a machine may never return. */
async function endOf<V>(step: StepRun<V>, ctx: RunContext<V>, ended: Ended): Promise<StepEnd> {
  const work = runStep(step, ctx);
  try {
    return await unlessAborted(work, ctx.hard);
  } catch (error) {
    const by = ended.by ?? asKeelsonError(error);
    return { outcome: ended.step === step.planned.id ? 'failed' : 'unknown', error: withStepAndHost(by, step) };
  }
}

async function recordEnd<V>({ planned }: StepRun<V>, end: StepEnd, log: EventLog): Promise<void> {
  // A failed journal write is ignored here, because `onFailure` has already aborted the run.
  await log
    .record(
      'error' in end
        ? { type: 'step.finished', step: planned.id, outcome: end.outcome, error: end.error.toJSON() }
        : { type: 'step.finished', step: planned.id, outcome: end.outcome },
    )
    .catch(() => {});
}

async function finish<V>(
  plan: Plan,
  { ends: steps, givenUp }: Results,
  ctx: RunContext<V>,
  by: KeelsonError | undefined,
): Promise<RunOutcome<V>> {
  const errors = [...steps].flatMap(([id, end]) => ('error' in end && !givenUp.has(id) ? [end.error] : []));
  const left = plan.steps.some(({ id }) => !steps.has(id) && !givenUp.has(id));
  const error =
    by ??
    errors.find((e) => e.code !== 'interrupted') ??
    errors[0] ??
    (left ? new KeelsonError('interrupted', 'interrupted; the steps that were running have ended') : undefined);
  const outcome = error === undefined ? 'done' : error.code === 'interrupted' ? 'cancelled' : 'failed';
  await ctx.log
    .record({ type: 'run.finished', outcome, ...(error === undefined ? {} : { error: error.toJSON() }) })
    .catch(() => {});
  return { outcome, ...(error === undefined ? {} : { error }), steps, view: ctx.store.current() };
}

function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    // If the signal was aborted first, the result or error of `work` has no effect here.
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
