import { KeelsonError } from '../model/errors.ts';
import type { StepId } from '../model/ids.ts';
import type { Turn } from '../ports/step-context.ts';

/** Limits which parallel steps may work at the same time: a step waits for a free slot (its turn), and keeps it until the step ends or gives it up. */
export interface Turns {
  /** Resolves when the step may begin. Rejects when `signal` is aborted first, or when a step with a turn has failed. */
  take: (step: StepId, read: () => Promise<Turn>, waits: (turn: Turn) => void, signal: AbortSignal) => Promise<void>;
  ended: (step: StepId, isDone: boolean) => void;
}

/** The cause of the error of a step that never got its turn. Such a step has left nothing half done. */
export const NO_TURN = new Error('another step has failed');

export function turns(): Turns {
  const taken = new Map<StepId, Turn>();
  let hasFailed = false;
  let change = Promise.withResolvers<void>();

  function changed(): void {
    change.resolve();
    change = Promise.withResolvers<void>();
  }

  function isFree({ shares, atOnce }: Turn): boolean {
    const others = [...taken.values()];
    return others.length < atOnce && !others.some((other) => other.shares.some((name) => shares.includes(name)));
  }

  return {
    take: async (step, read, waits, signal) => {
      // Only a limited number of steps may work at once, and each holds a slot in `taken`. A step that is being retried keeps its slot, so that no other step
      // can take it.
      if (taken.has(step)) return;
      signal.addEventListener('abort', changed);
      try {
        for (let round = 0; ; round += 1) {
          const next = change.promise;
          const turn = await read();
          if (signal.aborted)
            throw new KeelsonError('interrupted', 'interrupted while a step waited for its turn', {
              cause: signal.reason,
            });
          if (hasFailed)
            throw new KeelsonError(
              'interrupted',
              'this step did not start, because a step on another node has failed',
              {
                action: 'Follow the advice for the step that has failed. Then run the same command again.',
                cause: NO_TURN,
              },
            );
          if (isFree(turn)) return void taken.set(step, turn);
          if (round === 0) waits(turn);
          await next;
        }
      } finally {
        signal.removeEventListener('abort', changed);
      }
    },
    ended: (step, isDone) => {
      if (!taken.delete(step)) return;
      hasFailed ||= !isDone;
      changed();
    },
  };
}
