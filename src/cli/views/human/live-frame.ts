import { type HostId, OPERATOR } from '../../../model/ids.ts';
import {
  isEnded,
  type RunReport,
  type StepReport,
  shownState,
  tookMs,
} from '../../../operations/reports/run-report.ts';
import { timeLeft } from '../../../operations/reports/time-left.ts';
import type { PlannedStep } from '../../../plan/types.ts';
import type { Style } from './style.ts';
import { duration, harmlessLine, padEnd, pluralize, roughly, stopwatch, truncate, width, wrap } from './text.ts';

export interface FrameOptions {
  style: Style;
  columns: number;
  /** The maximum number of lines for the live display. */
  rows: number;
  nowMs: number;
  /** A counter that selects the spinner's character. */
  tick: number;
  /** Shown in the last line while a signal is stopping the run. */
  stopping: string;
  /** The steps of the plan, from which the time that is left is estimated. */
  planned?: readonly PlannedStep[];
}

const SPINNER = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'] as const;
const MARK = { changed: '✔', 'already-right': '=', failed: '✖', interrupted: '!', unknown: '?' } as const;

/** Returns who takes a step. People know an operator as a controller in the cluster, so keelson's own steps are shown under its name. */
export function nameOf(on: HostId): string {
  return on === OPERATOR ? 'keelson' : on;
}

export function nameWidth(report: RunReport): number {
  return Math.max(8, ...report.steps.map((s) => width(nameOf(s.on))));
}

/** Returns the step's title without the machine's name. The line already begins with that name, and 80 columns are too few to show it twice. */
function titleOf({ on, title }: StepReport): string {
  const named = ` on ${on}`;
  const at = title.indexOf(named);
  const after = title.slice(at + named.length);
  return harmlessLine(at < 0 || !/^(?:$|[ ,](?!and ))/.test(after) ? title : title.slice(0, at) + after);
}

/** Returns the line about a finished step, which stays above the live display. */
export function endedLine(step: StepReport, report: RunReport, style: Style): string {
  const state = shownState(step) as keyof typeof MARK;
  const alarm = state === 'interrupted' ? style.yellow : style.red;
  const paint = state === 'changed' ? style.green : state === 'already-right' ? style.dim : alarm;
  const took = tookMs(step);
  const why = step.error === undefined ? '' : `: ${alarm(harmlessLine(step.error.message))}`;
  return `${paint(MARK[state])} ${style.cyan(padEnd(nameOf(step.on), nameWidth(report)))}  ${titleOf(step)}${why}${
    took === null ? '' : style.dim(`  ${duration(took)}`)
  }`;
}

/** Returns the live display: one line for each machine with steps, then the progress of the whole run. Never wider than the terminal. */
export function frame(report: RunReport, options: FrameOptions): string[] {
  if (report.startedAt === null) return [];
  const { style, columns, nowMs } = options;
  const hosts = [...new Set(report.steps.map((s) => s.on))];
  const lines = hosts
    .map((on) => ({ on, own: report.steps.filter((s) => s.on === on) }))
    .filter(({ own }) => !own.every(isEnded))
    // Active machines come first, so that a short terminal shows them.
    .sort((a, b) => Number(b.own.some(isRunning)) - Number(a.own.some(isRunning)))
    .flatMap(({ on, own }) => hostLines(on, own, report, options));
  const stopping = options.stopping === '' ? [] : [style.yellow(options.stopping)];
  // If the terminal has space for only one footer line, it shows the "stopping" message instead of the step count.
  const counted = stopping.length === 0 || options.rows > 3;
  const room = Math.max(1, options.rows - 1 - stopping.length - Number(counted));
  const shown = lines.slice(0, room);
  if (lines.length > room)
    shown.splice(room - 1, 1, style.dim(`  and ${pluralize(lines.length - room + 1, 'more line')}`));
  const ended = report.steps.filter(isEnded).length;
  const elapsed = stopwatch(nowMs - Date.parse(report.startedAt));
  const left = timeLeft(options.planned ?? [], report.steps, nowMs);
  const total = `${ended} of ${pluralize(report.steps.length, 'step')} · ${elapsed}${left === null ? '' : ` · ${roughly(left)} left`}`;
  const last = [...(counted ? [style.dim(total)] : []), ...stopping];
  // One column stays empty, because some terminals wrap a line that uses the last column.
  return [...shown, ...last].map((line) => truncate(line, columns - 1));
}

function isRunning({ state }: StepReport): boolean {
  return state === 'running';
}

function hostLines(
  on: HostId,
  own: readonly StepReport[],
  report: RunReport,
  { style, nowMs, tick, columns }: FrameOptions,
): string[] {
  const name = style.cyan(padEnd(nameOf(on), nameWidth(report)));
  const running = own.filter(isRunning);
  if (running.length === 0) {
    return [`${style.dim('·')} ${name}  ${style.dim(`${own.filter(isEnded).length} of ${own.length} done, waiting`)}`];
  }
  const spinner = style.cyan(SPINNER[tick % SPINNER.length] ?? '');
  return running.flatMap((step) => {
    const since = step.startedAt === null ? 0 : nowMs - Date.parse(step.startedAt);
    const again = step.attempts > 1 ? style.yellow(` (attempt ${step.attempts})`) : '';
    const line = `${spinner} ${name}  ${style.dim(stopwatch(since))} ${titleOf(step)}${again}`;
    const note = harmlessLine(step.notes.at(-1)?.text ?? '');
    if (note === '') return [line];
    const whole = `${line}${style.dim(` · ${note}`)}`;
    // The step's note explains why the step takes long, so a note that does not fit is wrapped, never truncated.
    if (width(whole) < columns) return [whole];
    const indent = ' '.repeat(width(name) + 4);
    // Inserts spaces into words that are longer than the line, such as image names, so that they can be wrapped.
    const breakable = note.replaceAll(new RegExp(`\\S{${Math.max(1, columns - 1 - indent.length)}}`, 'g'), '$& ');
    return [line, ...wrap(breakable, columns - 1, indent).map(style.dim)];
  });
}
