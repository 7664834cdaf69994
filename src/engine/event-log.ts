import { KeelsonError } from '../model/errors.ts';
import { type Note, type RunEvent, type RunEventBody, recordedEvent } from '../model/events.ts';
import type { RunId, StepId } from '../model/ids.ts';
import { withoutSecrets, withoutSecretValues } from '../model/redact.ts';
import type { Clock } from '../ports/clock.ts';
import type { JournalWriter } from '../ports/run-store.ts';
import { oneLine } from './one-line.ts';

export interface EventLog {
  /** Resolves when the event is on the disk. */
  readonly record: (body: RunEventBody) => Promise<void>;
  readonly note: (step: StepId, ...note: Parameters<Note>) => void;
  readonly output: (step: StepId, text: string) => void;
  /** Waits until all listeners have received their events. Later events are dropped. */
  readonly close: () => Promise<void>;
}

export interface EventLogOptions {
  run: RunId;
  clock: Clock;
  journal: JournalWriter<RunEvent>;
  emit: (event: RunEvent) => void;
  /** Called when the journal cannot be written. The run must then end at once. */
  onFailure: (error: unknown) => void;
}

export function eventLog({ run, clock, journal, emit, onFailure }: EventLogOptions): EventLog {
  let seq = 0;
  let closed = false;
  let told: Promise<void> = Promise.resolve();

  async function record(body: RunEventBody): Promise<void> {
    // A step that was abandoned when the run stopped may still try to record an event long after the run has ended.
    if (closed) throw new KeelsonError('interrupted', 'the run has ended');
    seq += 1;
    const event = { seq, at: clock.now().toISOString(), run, ...body } as RunEvent;
    // The write starts before any `await`, so that events reach the journal in the order in which they occurred.
    const written = append(event);
    const before = told;
    told = Promise.allSettled([before, written]).then(() => tell(event));
    try {
      await written;
    } catch (error) {
      onFailure(error);
      throw error;
    }
  }

  async function append(event: RunEvent): Promise<void> {
    await journal.append(recordedEvent(event));
  }

  // Passes an event to the listener and ignores its errors, because a display error must not abort a run that is changing machines.
  function tell(event: RunEvent): void {
    try {
      emit(event);
    } catch {}
  }

  /** Records an event without waiting. If the append fails, `onFailure` is called. */
  function keep(body: RunEventBody): void {
    if (!closed) record(body).catch(() => {});
  }

  return {
    record,
    note: (step, text, level) =>
      keep({ type: 'step.note', step, text: oneLine(withoutSecrets(text)), ...(level === undefined ? {} : { level }) }),
    output: (step, text) => keep({ type: 'step.output', step, text: withoutSecretValues(text) }),
    close: async () => {
      closed = true;
      await told;
    },
  };
}
