import type { ErrorJson } from './errors.ts';
import type { HostId, RunId, StepId } from './ids.ts';

/** A step of the plan, for event consumers that do not have the plan itself. */
export interface EventStep {
  id: StepId;
  kind: string;
  on: HostId;
  title: string;
  risk: 'safe' | 'disruptive' | 'destructive';
  needs: readonly StepId[];
}

export interface RunStarted {
  type: 'run.started';
  command: string;
  cluster: string;
  user: string;
  operator: string;
  plan: { digest: string; steps: readonly EventStep[] };
  fence: number;
}

/** Identifies the process of a run. After a crash, keelson on the same computer uses these fields to detect that the process has exited. */
export interface RunProcess {
  operatorMachineId: string;
  operatorBootId: string;
  /** The pid namespace of `pid`. Older versions of keelson do not write this field. */
  operatorPidNamespace?: string;
  pid: number;
  /** When the process started, in clock ticks since boot. The pid alone is not unique, because pids are reused. */
  pidStart: string;
}

/** The first event of a run. It is written to the journal before the run takes the lock, so that every run that holds a lock has a journal. */
export interface RunOpened {
  type: 'run.opened';
  command: string;
  cluster: string;
  user: string;
  operator: string;
  process: RunProcess;
}

/**
 * Writes a note of a step. A plain note says what the step does or waits for, and a log shows it only with -v, or if the step is slow. An `important` note is a
 * warning, or something that the user must know or act on, and a log always shows it.
 */
export type Note = (text: string, level?: 'important') => void;

/** The events of a run, for the journal, the terminal and JSON. `at` is ISO 8601 in UTC. `seq` counts from 1 within a run; `run.opened` has 0. */
export type RunEvent = { seq: number; at: string; run: RunId } & (
  | RunOpened
  | RunStarted
  | { type: 'step.started'; step: StepId; attempt: number }
  /** `level` is a hint for displays. Neither the journal nor `-o json` has it. */
  | { type: 'step.note'; step: StepId; text: string; level?: 'important' }
  /** Lines that a successful program has printed. The output of a program that failed is in the step's error. */
  | { type: 'step.output'; step: StepId; text: string }
  | { type: 'step.finished'; step: StepId; outcome: 'changed' | 'already-right' }
  | { type: 'step.finished'; step: StepId; outcome: 'failed' | 'unknown'; error: ErrorJson }
  | { type: 'run.note'; text: string }
  | { type: 'run.finished'; outcome: 'done' | 'failed' | 'cancelled'; error?: ErrorJson }
);
export type RunEventBody = RunEvent extends infer E
  ? E extends RunEvent
    ? Omit<E, 'seq' | 'at' | 'run'>
    : never
  : never;

/** Returns the event as the journal and `-o json` have it. */
export function recordedEvent(event: RunEvent): RunEvent {
  if (event.type !== 'step.note') return event;
  const { level: _level, ...recorded } = event;
  return recorded;
}
