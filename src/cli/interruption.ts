import { KeelsonError } from '../model/errors.ts';

/**
 * Handles signals and `--timeout` for a command. The first signal aborts `cancel`: requests to machines end at once, and a run stops at the next safe point.
 * The second signal aborts `stop`, which stops everything at once.
 */
export interface Interruption {
  readonly cancel: AbortSignal;
  readonly stop: AbortSignal;
  /** Called by the process for each SIGINT, SIGTERM or SIGHUP. */
  readonly signalled: () => void;
  /** Called when `--timeout` expires or `--until` is reached, with that flag and its value. Has the same effect as the first signal, but with a different error. */
  readonly timedOut: (limit: string) => void;
  /** Registers a callback that tells the user what a signal will do. It is used for work that cannot stop at once. Returns a function that removes the callback. */
  readonly announceTo: (tell: (text: string) => void) => () => void;
  /** Whether work is running that needs some time to end safely. */
  readonly busy: () => boolean;
  /** Returns the error for the first signal or timeout; null if the command was not interrupted. */
  readonly reason: () => KeelsonError | null;
}

export function interruption(): Interruption {
  const cancel = new AbortController();
  const stop = new AbortController();
  let reason: KeelsonError | null = null;
  let tell: ((text: string) => void) | null = null;
  return {
    cancel: cancel.signal,
    stop: stop.signal,
    signalled: () => {
      reason ??= new KeelsonError('interrupted', 'interrupted');
      if (!cancel.signal.aborted) {
        cancel.abort(reason);
        tell?.('stopping at the next safe boundary; press again to stop at once');
      } else {
        stop.abort(reason);
        tell?.('stopping at once');
      }
    },
    timedOut: (limit) => {
      if (reason !== null) return;
      reason = new KeelsonError('timeout', `not done within ${limit}`);
      cancel.abort(reason);
      tell?.(`${limit} has passed: stopping at the next safe boundary`);
    },
    announceTo: (next) => {
      const before = tell;
      tell = next;
      return () => {
        tell = before;
      };
    },
    busy: () => tell !== null,
    reason: () => reason,
  };
}
