import type { Output } from './io.ts';
import { joinAllWords, stopwatch, truncate } from './views/human/text.ts';

/** A line at the terminal with the machines for which a command waits. It disappears when they have answered. */
export interface WaitingLine {
  readonly during: <T>(whom: () => readonly string[], work: Promise<T>) => Promise<T>;
  /** Hides the line while `other` prints something or asks a question. */
  readonly without: <T>(other: () => T) => T;
}

const EVERY_MS = 800;
const CLEAR = '\r\u001b[2K';
/** The maximum number of machines that the line lists by name. For more machines, it shows only their count. */
const MOST_NAMES = 4;

export function waitingLine(output: Output, monotonicMs: () => number): WaitingLine {
  let shown = false;
  let busy = 0;

  function clear(): void {
    if (shown) output.write(CLEAR);
    shown = false;
  }

  return {
    during: async (whom, work) => {
      const began = monotonicMs();
      const timer = setInterval(() => {
        if (busy > 0) return;
        clear();
        const names = whom();
        if (names.length === 0) return;
        const told =
          names.length > MOST_NAMES
            ? [...names.slice(0, MOST_NAMES - 1), `${names.length - MOST_NAMES + 1} others`]
            : names;
        const line = `waiting for ${joinAllWords(told)} (${stopwatch(monotonicMs() - began)})`;
        output.write(truncate(line, output.size().columns - 1));
        shown = true;
      }, EVERY_MS);
      try {
        return await work;
      } finally {
        clearInterval(timer);
        clear();
      }
    },
    without: (other) => {
      clear();
      const result = other();
      if (!(result instanceof Promise)) return result;
      // Nothing else may be written until the question is answered.
      busy += 1;
      const done = (): void => {
        busy -= 1;
      };
      result.then(done, done);
      return result;
    },
  };
}
