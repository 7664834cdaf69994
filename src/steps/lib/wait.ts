import { goDurationSeconds } from '../../config/fields/duration.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { waitFor } from '../../ports/wait.ts';

/**
 * A timeout, in one of two forms. `withinMs` is a value from keelson's code, and is multiplied by the factor `World.patience` to allow for slow machines.
 * `within` is a duration from cluster.yaml, and is used unchanged.
 */
export type Limit = { withinMs: number } | { within: string };

export type Wait = Limit & {
  /** The pause between two polls, or the range within which it grows. */
  everyMs: number | { from: number; to: number };
  /** Whether the first Ctrl-C ends the wait. Set this only if no change is half done, and if the next run can resume the wait. */
  mayStop: boolean;
  /** Whether to log the reason for waiting each time the reason changes. */
  tells?: boolean;
};

/**
 * Polls `look` until it returns null. Any other result of `look` is the reason why the wait continues. Returns null on success, or the last reason after a
 * timeout. `look` is always called once more at the deadline.
 */
export async function waitUntil(
  { clock, signal, idle, note, patience = 1 }: Pick<StepContext, 'clock' | 'signal' | 'idle' | 'note' | 'patience'>,
  { everyMs, mayStop, tells = false, ...limit }: Wait,
  look: () => Promise<string | null>,
): Promise<string | null> {
  let missing = '';
  const waiting = waitFor<null>({
    until: async () => {
      const state = await look();
      if (state === null) return { is: 'met', value: null };
      missing = state;
      return { is: 'waiting', state };
    },
    everyMs,
    deadlineMs: 'within' in limit ? goDurationSeconds(limit.within) * 1000 : limit.withinMs * patience,
    clock,
    signal,
    ...(mayStop ? { pausesEndWith: idle } : {}),
    ...(tells ? { onState: note } : {}),
  });
  const waited = await waiting.catch((error: unknown) => {
    const isIdle = mayStop && idle.aborted && !signal.aborted && error instanceof Error && error.cause === idle.reason;
    throw isIdle
      ? new KeelsonError('interrupted', `interrupted while waiting: ${missing}`, { cause: idle.reason })
      : error;
  });
  return waited.is === 'met' ? null : waited.state;
}
