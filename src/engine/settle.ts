import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { waitFor } from '../ports/wait.ts';
import { unreachableAmong } from './connection.ts';
import type { RunContext } from './run-context.ts';
import { awaitHosts, interruptedWhile, remaining, type StepRun, verdictOf } from './step-run.ts';

const SETTLE_POLL = { from: 50, to: 400 };
/**
 * Once a step has waited this long, the run reports what the step is waiting for. From then on, the first Ctrl-C also ends the wait of a safe step, because
 * that wait might otherwise never end.
 */
const PATIENCE_MS = 10_000;
/** A busy API server is not ready for some seconds. A step that reads the cluster waits at least this long for one. */
const API_GRACE_MS = 30_000;
/** A step that keeps finding further work is applied this often at most. Somebody may be undoing it. */
const MOST_APPLIES = 4;

/**
 * The result of waiting for an applied step. `again`: a machine became unreachable in the meantime, so the change may be lost, or the step has found further
 * work. `late`: the timeout has expired, and the text says what is still missing.
 */
export type Settled = 'settled' | 'again' | { late: string };

/** Returns how long the step may take to settle. */
export function settleLimitMs<V>({ bound }: StepRun<V>, { deps }: RunContext<V>): number {
  return bound.settleMs * (bound.isSettleSet === true ? 1 : (deps.limits.patience ?? 1));
}

/**
 * Reads the step's facts and judges the step again, until it is satisfied or the timeout expires. Rejects when a machine stays unreachable. Also rejects when
 * no API server answers any more, although one did in the view `before`.
 */
export async function settle<V>(step: StepRun<V>, ctx: RunContext<V>, before: V): Promise<Settled> {
  const { bound } = step;
  const refs = bound.reads;
  const { views } = ctx.deps;
  let unseen = false;
  const begin = ctx.deps.clock.monotonicMs();
  const graceEnd = begin + API_GRACE_MS * (ctx.deps.limits.patience ?? 1);
  let deadlineMs = settleLimitMs(step, ctx);
  let lost = false;
  let told = '';
  for (;;) {
    const waited = await waitFor<'settled' | 'again' | readonly HostId[]>({
      until: async () => {
        const view = await ctx.store.read(refs, ctx.hard);
        unseen = refs.includes('kube') && !views.seesCluster(view);
        const check = verdictOf(step, view, views);
        if (check.is === 'satisfied') return { is: 'met', value: 'settled' };
        if (check.is === 'needed' && check.needsApply === true && step.applies < MOST_APPLIES)
          return { is: 'met', value: 'again' };
        const gone = await unreachableAmong(views.suspects(view, refs, ctx.deps.view), ctx.deps.machines, ctx.hard);
        if (gone.length > 0) return { is: 'met', value: gone };
        const state = remaining(check);
        if (ctx.deps.clock.monotonicMs() - begin < PATIENCE_MS) return { is: 'waiting', state };
        if (ctx.cancel.aborted && step.planned.risk === 'safe') throw interruptedWhile(state);
        if (state !== told) ctx.log.note(step.planned.id, `waiting: ${state}`);
        told = state;
        return { is: 'waiting', state };
      },
      everyMs: SETTLE_POLL,
      deadlineMs,
      clock: ctx.deps.clock,
      signal: ctx.hard,
    });
    const graceLeftMs = graceEnd - ctx.deps.clock.monotonicMs();
    if (waited.is === 'late' && unseen && graceLeftMs > 0) {
      deadlineMs = graceLeftMs;
      continue;
    }
    if (waited.is === 'late' && unseen && views.seesCluster(before))
      throw new KeelsonError('kube.unreachable', 'the step was applied, but no API server can confirm the result', {
        action: 'Run keelson status to see why no API server answers. When one is ready, run the same command again.',
      });
    if (waited.is === 'late') return lost ? 'again' : { late: waited.state };
    if (typeof waited.value === 'string') return waited.value;
    lost = true;
    const back = await awaitHosts(step, ctx, waited.value, async () => {
      return verdictOf(step, await ctx.store.read(refs, ctx.hard), views).is === 'satisfied';
    });
    if (back instanceof KeelsonError) throw back;
  }
}
