import type { RunEvent } from '../../../model/events.ts';
import type { HostId, StepId } from '../../../model/ids.ts';
import { reporter, shownState } from '../../../operations/reports/run-report.ts';
import { timeLeft } from '../../../operations/reports/time-left.ts';
import type { PlannedStep } from '../../../plan/types.ts';
import { nameOf } from '../human/live-frame.ts';
import { duration, harmlessLine, pluralize, roughly } from '../human/text.ts';
import type { Progress } from '../progress.ts';
import { slowSteps } from './slow-steps.ts';

export interface PlainOptions {
  write: (text: string) => void;
  now: () => Date;
  planned?: readonly PlannedStep[];
  /** Whether to also write the start and all notes of each step. */
  verbose: boolean;
  /** Calls `call` at this interval in milliseconds until the returned function is called. */
  every: (ms: number, call: () => void) => () => void;
}

const LOOK_MS = 1000;

/** Writes `[host] time text` for log files, pipes and CI: one line for each finished step, the important notes, and what slow steps wait for. */
export function plainProgress({ write, now, verbose, every, planned = [] }: PlainOptions): Progress {
  const run = reporter();
  const slow = slowSteps();
  const steps = new Map<StepId, { on: HostId; title: string; startedAt: string }>();

  function line(who: string, at: string, text: string): void {
    write(`[${who}] ${at.slice(11, 19)}Z ${harmlessLine(text)}\n`);
  }

  const close = every(LOOK_MS, () => {
    const at = now();
    for (const { id, sinceMs, hasStarted, note } of slow.due(at.getTime())) {
      const step = steps.get(id);
      if (step === undefined) continue;
      const text = `still ${hasStarted ? 'running' : 'waiting'}: ${step.title} (${duration(at.getTime() - sinceMs)})`;
      line(nameOf(step.on), at.toISOString(), note === undefined ? text : `${text}: ${note}`);
    }
  });

  return {
    event: (event) => {
      if (event.type === 'run.started') {
        for (const { id, on, title } of event.plan.steps) steps.set(id, { on, title, startedAt: event.at });
      }
      const step = 'step' in event ? steps.get(event.step) : undefined;
      if (event.type === 'step.started' && event.attempt === 1 && step !== undefined) step.startedAt = event.at;
      const [who, text] = tell(event, step);
      if (text !== '' && (verbose || !isDetail(event))) line(who, event.at, text);
      run.add(event);
      slow.add(event);
      const isDisturbance =
        event.type === 'step.finished' &&
        !('error' in event) &&
        planned.some(({ id, risk }) => id === event.step && risk !== 'safe');
      const left = isDisturbance ? timeLeft(planned, run.report.steps, Date.parse(event.at)) : null;
      if (left !== null) line('keelson', event.at, `${roughly(left)} left`);
    },
    note: (text) => {
      for (const one of text.split('\n').filter(Boolean)) line('keelson', now().toISOString(), one);
    },
    stopping: (text) => line('keelson', now().toISOString(), text),
    close,
  };
}

function isDetail(event: RunEvent): boolean {
  if (event.type === 'step.started') return event.attempt === 1;
  return event.type === 'step.note' && event.level !== 'important';
}

function tell(event: RunEvent, step: { on: HostId; title: string; startedAt: string } | undefined): [string, string] {
  const who = step === undefined ? 'keelson' : nameOf(step.on);
  const title = step?.title ?? '';
  const took = step === undefined ? '' : ` (${duration(Date.parse(event.at) - Date.parse(step.startedAt))})`;
  switch (event.type) {
    case 'run.started':
      return [
        who,
        `run ${event.run}: ${event.command} ${event.cluster}, ${pluralize(event.plan.steps.length, 'step')}, by ${event.user}@${event.operator}`,
      ];
    case 'step.started':
      return [who, event.attempt === 1 ? `start: ${title}` : `again (attempt ${event.attempt}): ${title}`];
    case 'step.note':
      return [who, `note: ${event.text}`];
    case 'step.finished':
      if ('error' in event)
        return [
          who,
          `${shownState({ state: event.outcome, error: event.error })}: ${title}${took}: ${event.error.message}`,
        ];
      return [who, `${event.outcome === 'changed' ? 'done' : 'already right'}: ${title}${took}`];
    case 'run.note':
      return [who, event.text];
    case 'run.finished':
      return [who, `run ${event.run}: ${event.outcome}`];
    default:
      return [who, ''];
  }
}
