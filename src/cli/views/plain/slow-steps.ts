import type { RunEvent } from '../../../model/events.ts';
import type { StepId } from '../../../model/ids.ts';

/** A step is reported after this time, and again after this time if its note has changed. */
const SLOW_MS = 30_000;
/** A step whose note stays the same is reported again after this time. */
const REPEAT_MS = 120_000;

interface OpenStep {
  id: StepId;
  sinceMs: number;
  /** False while the step waits for a safety rule or a machine before its first attempt. */
  hasStarted: boolean;
  note?: string;
  told?: { atMs: number; note: string | undefined };
}

interface SlowSteps {
  readonly add: (event: RunEvent) => void;
  /** Returns the steps that the log has to report now, and counts them as reported. */
  readonly due: (nowMs: number) => readonly OpenStep[];
}

/** Follows the unfinished steps, so that a log can say what a run waits for. */
export function slowSteps(): SlowSteps {
  const open = new Map<StepId, OpenStep>();
  return {
    add: (event) => {
      if (event.type === 'run.finished') open.clear();
      if (event.type === 'step.finished') open.delete(event.step);
      if (event.type !== 'step.started' && event.type !== 'step.note') return;
      const fresh = { id: event.step, sinceMs: Date.parse(event.at), hasStarted: event.type === 'step.started' };
      open.set(fresh.id, event.type === 'step.note' ? { ...(open.get(fresh.id) ?? fresh), note: event.text } : fresh);
    },
    due: (nowMs) => {
      const due = [...open.values()].filter(({ sinceMs, note, told }) =>
        told === undefined
          ? nowMs - sinceMs >= SLOW_MS
          : nowMs - told.atMs >= (told.note === note ? REPEAT_MS : SLOW_MS),
      );
      for (const step of due) step.told = { atMs: nowMs, note: step.note };
      return due;
    },
  };
}
