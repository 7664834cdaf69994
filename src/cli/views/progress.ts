import type { RunEvent } from '../../model/events.ts';

/** Displays the progress of a run. Its functions never throw, so the display cannot make a run fail. */
export interface Progress {
  readonly event: (event: RunEvent) => void;
  /** Shows a message that belongs to no step, for example about an unreachable machine or a lock that was taken over. */
  readonly note: (text: string) => void;
  /** Shows a message that explains how the run will stop after a signal. */
  readonly stopping: (text: string) => void;
  /** Frees the terminal while `work` asks a question. Only a display that redraws itself has this function. */
  readonly aside?: <T>(work: () => Promise<T>) => Promise<T>;
  /** Restores the terminal. May be called more than once. */
  readonly close: () => void;
}
