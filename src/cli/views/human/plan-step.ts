import type { StepId } from '../../../model/ids.ts';
import type { Plan, PlannedStep } from '../../../plan/types.ts';
import type { Style } from './style.ts';
import { escapeControls, padStart, pluralize, width, wrap } from './text.ts';

// One step of a plan, with its changes and its quorum margin.

export interface PlanViewOptions {
  style: Style;
  columns: number;
  /** Whether to show complete diffs instead of the number of changed lines. */
  diff: boolean;
  /** A terminal shows the free text of add-ons and charts also without `diff`. A log does not. */
  isTerminal?: boolean;
  /** Whether to also show the reason and the id of each step. */
  verbose: boolean;
  /** Whether to leave out the safe steps that have no effect to warn of. */
  brief?: boolean;
}

export type Change = PlannedStep['changes'][number];

export function titleLines(
  step: PlannedStep,
  numbers: ReadonlyMap<StepId, number>,
  { style, columns }: PlanViewOptions,
): string[] {
  const number = padStart(String(numbers.get(step.id) ?? '?'), 4);
  const risk = step.risk === 'safe' ? '' : ` ${style.yellow(`[${step.risk}]`)}`;
  return hanging(`${style.dim(number)}  `, `${escapeControls(step.title)}${risk}`, columns);
}

/** Returns the lines beneath the title. */
export function detailLines(
  step: PlannedStep,
  numbers: ReadonlyMap<StepId, number>,
  voters: number,
  plan: Plan,
  { style, columns, diff, verbose }: PlanViewOptions,
): string[] {
  const beneath = (text: string, paint: (line: string) => string): string[] =>
    wrap(text, columns, '        ').map(paint);
  return [
    ...(verbose ? beneath(`why: ${step.why}; ${step.kind}, id ${step.id}`, style.dim) : []),
    ...step.changes.flatMap((change) => changeLines(change, { style, columns, diff, verbose })),
    ...(step.effect === undefined ? [] : beneath(escapeControls(step.effect), style.dim)),
    ...marginText(step, numbers, voters, plan).flatMap((text) => beneath(text, style.yellow)),
  ];
}

/** Wraps a text with a hanging indent. `head`, such as a step number or a sign, begins the first line. */
export function hanging(head: string, text: string, columns: number): string[] {
  const room = width(head);
  return wrap(text, columns - room).map((line, n) => (n === 0 ? head : ' '.repeat(room)) + line);
}

/**
 * Returns a line that says how many etcd members stay up during a step, based on the current facts. The engine checks this again right before the step. Returns
 * no line if there is no quorum to protect, as in a reset.
 */
export function marginText(
  step: PlannedStep,
  numbers: ReadonlyMap<StepId, number>,
  voters: number,
  plan: Plan,
): string[] {
  const margin = marginOf(step, voters, plan);
  if (margin === null) return [];
  const { stay, need, after } = margin;
  if (after.length === 0) return [`etcd: ${stay} of ${voters} members stay up, ${need} needed`];
  const waits = after.map((s) => numbers.get(s.id)).join(', ');
  return [`waits for step ${waits}; then ${stay} of ${voters} members of etcd stay up, ${need} needed`];
}

/** Returns the number of etcd members that stay up during a step, the quorum size, and the disruptive steps on other machines that the step waits for. */
export function marginOf(
  step: PlannedStep,
  voters: number,
  plan: Plan,
): { stay: number; need: number; after: readonly PlannedStep[] } | null {
  if (step.quorum === undefined) return null;
  const { stay, need } = step.quorum;
  const after = plan.steps.filter((s) => step.needs.includes(s.id) && s.risk !== 'safe' && s.on !== step.on);
  // `stay` counts only members that are healthy now. The steps in `after` repair unhealthy members before this step begins, so the repaired members are added
  // to the count.
  const back = Math.min(voters - 1, stay + new Set(after.map(({ on }) => on)).size);
  return { stay: Math.max(stay, back), need, after };
}

export function changeLines(change: Change, { style, diff, columns }: PlanViewOptions, indent = '        '): string[] {
  const summary = escapeControls(change.summary);
  const head = (more: string): string[] => hanging(`${indent}${signOf(summary, style)} `, `${summary}${more}`, columns);
  if (change.diff === undefined || change.diff.length === 0) return head('');
  if (!diff) {
    const values = newValues(change).map((line) => `${indent}  ${diffLine(escapeControls(line), style)}`);
    return values.length > 0 ? [...head(''), ...values] : head(` ${style.dim(sizeOf(change.diff))}`);
  }
  return [...head(''), ...change.diff.map((line) => `${indent}  ${diffLine(escapeControls(line), style)}`)];
}

/** The maximum number of changed lines of a diff that a plan shows without --diff. */
const FEW = 4;

/** Returns the old and new lines of a small change, so that the user need not repeat the command with --diff for a single value. */
export function newValues({ summary, diff = [] }: Change): readonly string[] {
  const changed = diff.filter((line) => /^[+-]/.test(line));
  return CREATES.test(summary) || changed.length > FEW ? [] : changed;
}

export const CREATES = /^(?:create|place|import|issue|enable|start)\b/;

export function signOf(summary: string, style: Style): string {
  if (CREATES.test(summary)) return style.green('+');
  if (/^(?:remove|delete|stop|disable)\b/.test(summary)) return style.red('-');
  return style.yellow('~');
}

export function sizeOf(diff: readonly string[]): string {
  const added = diff.filter((line) => line.startsWith('+')).length;
  const removed = diff.filter((line) => line.startsWith('-')).length;
  if (added + removed === 0) return diff.join(' ');
  if (removed === 0) return `(${pluralize(added, 'line')})`;
  return `(+${added} -${removed})`;
}

function diffLine(line: string, style: Style): string {
  if (line.startsWith('+')) return style.green(line);
  if (line.startsWith('-')) return style.red(line);
  return style.dim(line);
}
