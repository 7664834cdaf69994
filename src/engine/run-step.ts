import type { ErrorCode } from '../model/codes.ts';
import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { type HostId, OPERATOR } from '../model/ids.ts';
import { traitsOf } from '../steps/registry.ts';
import { isUnanswered, unreachableAmong } from './connection.ts';
import { prepare } from './prepare.ts';
import { type RunContext, stepContextFor } from './run-context.ts';
import { settle, settleLimitMs } from './settle.ts';
import { awaitHosts, noteOf, type StepRun, withStepAndHost } from './step-run.ts';
import { NO_TURN } from './turns.ts';
import type { StepEnd } from './types.ts';

const RETRY_PAUSE_MS = 1000;
const GRACE_PAUSE_MS = 2000;
/**
 * Errors after which a step is not retried. Each has one of these causes: another run holds the lock, the host key is wrong, a timeout has expired, a person
 * has to decide, or a retry would have the same result.
 */
export const FINAL: ReadonlySet<ErrorCode> = new Set([
  'lock.lost',
  'host.key-changed',
  'host.key-unknown',
  'step.host-lost',
  'service.ends',
  'drain.budget',
  'drain.late',
  'drain.alone',
  'drain.alive',
  'drain.stranded',
  'drain.worse-off',
  'upgrade.command',
  'upgrade.webhook',
  'upgrade.services',
  'interrupted',
  'kubeadm.component',
  'kube.chart',
  'kubelet.ends',
  'etcd.ends',
  'reboot.not-back',
]);

/** Runs one step to its end. Rejects only when the whole run is being stopped. */
export async function runStep<V>(step: StepRun<V>, ctx: RunContext<V>): Promise<StepEnd> {
  const end = await untilItEnds(step, ctx);
  if (!('error' in end) || end.error.code === 'lock.lost') return end;
  // Another run may have taken the lock in the meantime. If so, that is the reason for the failure.
  const lost = await ctx.kept().then(
    () => null,
    (error: unknown) => (asKeelsonError(error).code === 'lock.lost' ? error : null),
  );
  return lost === null ? end : endedBy(step, ctx, lost);
}

async function untilItEnds<V>(step: StepRun<V>, ctx: RunContext<V>): Promise<StepEnd> {
  await ctx.log.record({ type: 'step.started', step: step.planned.id, attempt: 1 });
  for (;;) {
    ctx.hard.throwIfAborted();
    try {
      const end = await attempt(step, ctx);
      if (end !== 'again') return end;
    } catch (error) {
      const end = await afterError(step, ctx, error).catch((later) => endedBy(step, ctx, later));
      if (end !== 'again') return end;
    }
  }
}

async function attempt<V>(step: StepRun<V>, ctx: RunContext<V>): Promise<StepEnd | 'again'> {
  const ready = await prepare(step, ctx);
  if (ready.is === 'refused') return giveUp(step, ready.error);
  if (ready.is === 'satisfied') return { outcome: step.applies === 0 ? 'already-right' : 'changed' };
  if (step.applies > 0)
    await ctx.log.record({ type: 'step.started', step: step.planned.id, attempt: step.applies + 1 });
  await applyOnce(step, ctx, ready.view);
  if (traitsOf(step.planned).leavesNoTrace === true) return { outcome: 'changed' };
  const settled = await settle(step, ctx, ready.view);
  if (settled === 'settled') return { outcome: 'changed' };
  if (settled === 'again') return 'again';
  const seconds = Math.round(settleLimitMs(step, ctx) / 1000);
  return giveUp(
    step,
    new KeelsonError(
      'step.not-settled',
      `the step was applied, but has not finished after ${seconds} s: ${settled.late}`,
    ),
  );
}

async function applyOnce<V>(step: StepRun<V>, ctx: RunContext<V>, view: V): Promise<void> {
  const { id, on } = step.planned;
  const apply = () => {
    ctx.hard.throwIfAborted();
    step.applies += 1;
    return step.bound.apply(stepContextFor(ctx, id, on), view);
  };
  try {
    await (on === OPERATOR ? apply() : ctx.gate(on).shared(apply));
  } finally {
    step.appliedAt = ctx.store.mark();
  }
}

/** Decides whether to try a failed step again. The facts are not refreshed here, because each new attempt begins with `prepare`, which reads them. */
async function afterError<V>(step: StepRun<V>, ctx: RunContext<V>, thrown: unknown): Promise<StepEnd | 'again'> {
  ctx.hard.throwIfAborted();
  // The first Ctrl-C has interrupted the step while it was only waiting (on the `idle` signal), so the step is not retried.
  if (ctx.cancel.aborted && thrown instanceof Error && thrown.cause === ctx.cancel.reason) {
    const message = thrown instanceof KeelsonError ? thrown.message : 'interrupted while it waited';
    return { outcome: 'failed', error: withStepAndHost(new KeelsonError('interrupted', message), step) };
  }
  const error = asKeelsonError(thrown);
  if (FINAL.has(error.code)) return endedBy(step, ctx, error);
  const gone = await goneAt(step, ctx, error);
  if (gone.length > 0) {
    const back = await awaitHosts(step, ctx, gone);
    return back instanceof KeelsonError ? giveUp(step, back) : 'again';
  }
  if (ctx.cancel.aborted) return giveUp(step, error);
  const { clock } = ctx.deps;
  const recovering = clock.monotonicMs() < step.graceUntil;
  if (!recovering) step.failures += 1;
  if (step.failures >= step.bound.attempts) return giveUp(step, error);
  noteOf(step, ctx)(`failed: ${error.message}; trying again`, 'important');
  await clock.sleep(recovering ? GRACE_PAUSE_MS : RETRY_PAUSE_MS, ctx.hard);
  return 'again';
}

function endedBy<V>(step: StepRun<V>, ctx: RunContext<V>, thrown: unknown): StepEnd {
  ctx.hard.throwIfAborted();
  const error = asKeelsonError(thrown);
  if (error.code === 'lock.lost') ctx.abort(error, step.planned.id);
  return giveUp(step, error);
}

/** Returns the unreachable machines that explain the error. All machines are checked if the step runs on the user's computer or reads etcd's state. */
async function goneAt<V>(step: StepRun<V>, ctx: RunContext<V>, error: KeelsonError): Promise<readonly HostId[]> {
  const { machines } = ctx.deps;
  const host = error.details.host ?? step.planned.on;
  if (isUnanswered(error)) return machines.has(host) ? [host] : [];
  const watchesAll = step.planned.on === OPERATOR || step.bound.reads.includes('etcd');
  return unreachableAmong(watchesAll ? machines.keys() : [step.planned.on], machines, ctx.hard);
}

/**
 * Ends the step with an error. If a machine stayed unreachable, or the wait was interrupted, the effect of the step is unknown. After any other error the step
 * has failed.
 */
function giveUp<V>(step: StepRun<V>, error: KeelsonError): StepEnd {
  const away = error.code === 'step.host-lost' || (error.code === 'interrupted' && error.cause !== NO_TURN);
  return { outcome: away && step.applies > 0 ? 'unknown' : 'failed', error: withStepAndHost(error, step) };
}
