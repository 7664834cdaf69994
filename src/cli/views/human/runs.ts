import { OPERATOR } from '../../../model/ids.ts';
import type { Lookups, Writes } from '../../../operations/reports/probe-report.ts';
import {
  type ListedRun,
  type RunReport,
  runsOf,
  type ShownState,
  type StepReport,
  shownState,
  tookMs,
} from '../../../operations/reports/run-report.ts';
import type { RunStamp } from '../../../operations/runs.ts';
import { nameOf } from './live-frame.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { duration, harmlessReport, moment, pluralize, wrapped } from './text.ts';

/** `last` is the cluster's last change. It gets a line if this directory has no journal of it. */
export function runListLines(runs: readonly ListedRun[], style: Style, columns: number, last?: RunStamp): string[] {
  if (last === undefined || runs.some(({ run }) => run.run === last.run))
    return runs.length === 0 ? ['No runs yet.'] : runTable(runs, style, columns);
  const { who, command, at } = harmlessReport(last);
  const own = runs.length === 0 ? ['This directory has no journals.'] : runTable(runs, style, columns);
  return [`${who} changed the cluster last, with keelson ${command} at ${moment(at)}.`, ...own];
}

function runTable(runs: readonly ListedRun[], style: Style, columns: number): string[] {
  return table<ListedRun>(
    [
      { head: 'RUN', cell: ({ run }) => run.run ?? '?' },
      { head: 'COMMAND', cell: ({ run }) => run.command },
      { head: 'STARTED', cell: ({ run }) => (run.startedAt === null ? '-' : moment(run.startedAt)) },
      { head: 'TOOK', cell: ({ run }) => took(run), align: 'right' },
      { head: 'STEPS', cell: ({ run, done }) => `${done}/${run.stepCount}`, align: 'right' },
      { head: 'OUTCOME', cell: ({ run }) => outcomeText(run, style) },
      { head: 'BY', cell: ({ run }) => `${run.user}@${run.operator}` },
    ],
    harmlessReport(runs),
    style,
    columns,
  );
}

export interface RunViewOptions {
  style: Style;
  columns: number;
  /** Whether to also show the notes of each step, and the output of its programs. */
  verbose: boolean;
}

export function runLines(given: RunReport, { style, columns, verbose }: RunViewOptions): string[] {
  const report = harmlessReport(given);
  const { run, command, cluster, user, operator, startedAt, fence, planDigest, steps, notes, error } = report;
  const dim = (line: string): string[] => wrapped(line, columns).map(style.dim);
  const red = (line: string): string[] => wrapped(line, columns).map(style.red);
  return [
    ...wrapped(`${style.bold(`Run ${run ?? '?'}`)}: ${command} ${cluster}, ${outcomeText(report, style)}`, columns),
    ...wrapped(
      `  by ${user}@${operator}, started ${startedAt === null ? '-' : moment(startedAt)}, took ${took(report)}${fence === 0 ? '' : `, fencing number ${fence}`}`,
      columns,
    ),
    style.dim(planDigest === '' ? '  it has not reached its first step' : `  plan ${planDigest}`),
    ...processLines(report).flatMap((line) => wrapped(line, columns)),
    '',
    ...table<StepReport>(
      [
        { head: 'STEP', cell: (s) => s.id },
        { head: 'ON', cell: (s) => nameOf(s.on) },
        { head: 'STATE', cell: (s) => stateText(s, style) },
        { head: 'TOOK', cell: (s) => took(s), align: 'right' },
        { head: 'TRIES', cell: (s) => String(s.attempts), align: 'right' },
        { head: 'WHAT', cell: (s) => s.title },
      ],
      steps,
      style,
      columns,
    ),
    ...steps.flatMap((s) => [
      ...(verbose ? s.notes.flatMap((n) => dim(`  ${moment(n.at)} ${nameOf(s.on)}: ${n.text}`)) : []),
      ...(s.error === undefined ? [] : red(`  ${nameOf(s.on)}, ${s.id}: error[${s.error.code}]: ${s.error.message}`)),
      ...(verbose ? outputLines(`${s.output ?? ''}${s.error?.output ?? ''}`).map(style.dim) : []),
    ]),
    ...notes.flatMap((n) => dim(`  ${moment(n.at)} ${n.text}`)),
    ...(error === undefined
      ? []
      : ['', ...red(`error[${error.code}]: ${error.message}`), ...wrapped(`  next: ${error.action}`, columns)]),
  ];
}

function outputLines(output: string): string[] {
  return output === ''
    ? []
    : output
        .trimEnd()
        .split('\n')
        .map((line) => `    ${line}`);
}

export interface SummaryOptions {
  style: Style;
  /** The next commands to suggest, if they are not obvious. */
  next: readonly string[];
}

/** Steps of this kind print notes about files that the user must keep. The summary repeats these notes, because the live display has disappeared by then. */
const TELLS_TO_KEEP = 'cluster-identity';

const KUBECONFIGS_REVOKED =
  'The restore has revoked the files of plain keelson kubeconfig, except those from keelson 0.3.0 or older. Each administrator needs a new one.';

/** Returns the summary that is printed at the end of a command. It covers all runs of the command. */
export function summaryLines(given: RunReport, { style, next }: SummaryOptions): string[] {
  const report = harmlessReport(given);
  if (report.outcome === 'nothing-to-do' && report.earlier === undefined)
    return [
      report.notes.length > 0
        ? 'Nothing to do on the machines that can be reached.'
        : `Nothing to do${report.command === 'reboot' ? '' : ': everything is already right'}.`,
    ];
  const runs = report.earlier === undefined ? [report] : runsOf(report);
  const steps = runs.flatMap((one) => one.steps);
  const whole = { startedAt: runs[0]?.startedAt ?? null, endedAt: runs.at(-1)?.endedAt ?? null };
  const by = (state: ShownState): number => steps.filter((s) => shownState(s) === state).length;
  const parts = [
    `${pluralize(by('changed'), 'step')} changed something`,
    ...(by('already-right') > 0 ? [`${by('already-right')} already right`] : []),
    ...(by('failed') > 0 ? [style.red(`${by('failed')} failed`)] : []),
    ...(by('interrupted') > 0 ? [style.yellow(`${by('interrupted')} interrupted`)] : []),
    ...(by('unknown') + by('running') > 0 ? [style.red(`${by('unknown') + by('running')} not known`)] : []),
    ...(by('waiting') > 0 ? [`${by('waiting')} not started`] : []),
  ];
  const hosts = [...new Set(steps.filter((s) => s.state === 'changed' && s.on !== OPERATOR).map((s) => s.on))];
  const toKeep = steps.filter(({ kind }) => kind === TELLS_TO_KEEP).flatMap(({ notes }) => notes);
  return [
    `${outcomeText(runs.at(-1) ?? report, style)} in ${took(whole)}: ${parts.join(', ')}.`,
    ...(hosts.length > 0 ? [`  changed: ${hosts.join(', ')}`] : []),
    ...writesLines(report, style),
    ...runs.map(({ run }) => style.dim(`  keelson runs show ${run ?? ''}`)),
    ...(report.kubeconfigsRevoked ? [style.yellow(`  ! ${KUBECONFIGS_REVOKED}`)] : []),
    ...next.map((line) => `  next: ${line}`),
    ...(toKeep.length === 0 ? [] : ['', style.bold('Do this now')]),
    ...toKeep.map(({ text }) => style.yellow(`  ! ${text}`)),
  ];
}

/** Returns one line for each service (etcd, API, DNS) that keelson probed with test requests during the run. */
function writesLines({ writes }: RunReport, style: Style): string[] {
  const waited = ({ longestMs, unanswered }: Writes | Lookups): string => {
    const text = `one waited ${duration(longestMs)} at most`;
    return unanswered === true ? `${text}, and ${style.red('the last one got no answer')}` : `and ${text}`;
  };
  const of = (what: string, one: Writes | undefined): string[] => {
    if (one === undefined) return [];
    const lost = one.lost === 0 ? 'none was lost' : style.red(`${one.lost} WERE LOST`);
    return [`  meanwhile ${what} took ${pluralize(one.writes, 'write')}: ${lost}, ${waited(one)}`];
  };
  const { etcd, api, dns } = writes ?? {};
  return [
    ...of('etcd', etcd),
    ...of('the API', api),
    ...(dns === undefined ? [] : [`  meanwhile DNS answered ${pluralize(dns.lookups, 'question')}, ${waited(dns)}`]),
  ];
}

export function took(part: { startedAt: string | null; endedAt: string | null }): string {
  const ms = tookMs(part);
  return ms === null ? '-' : duration(ms);
}

export function processLines({ process, outcome }: RunReport): string[] {
  if (process === null || outcome !== 'unfinished') return [];
  const { pid, state } = process;
  if (state === 'running') return [`  its process ${pid}, on this computer, is at work`];
  if (state === 'dead')
    return [
      `  its process ${pid}, on this computer, has died without recording a result: run the same command again to resume`,
    ];
  return [`  its process ${pid} was started on another computer, so keelson cannot tell whether it still runs`];
}

type End = Pick<RunReport, 'outcome' | 'process' | 'damaged'>;

export function outcomeText(report: End, style: Style): string {
  if (report.damaged !== true) return endText(report, style);
  // The run may have finished: its final event may be in the damaged part of the journal.
  if (report.outcome === 'unfinished') return style.red('not known, its journal is damaged');
  return `${endText(report, style)}, ${style.red('its journal is damaged')}`;
}

function endText({ outcome, process }: End, style: Style): string {
  if (outcome === 'unfinished' && process?.state === 'dead') return style.red('unfinished, its process is dead');
  if (outcome === 'unfinished' && process?.state === 'running') return style.yellow('running');
  if (outcome === 'done' || outcome === 'nothing-to-do') return style.green(outcome.replaceAll('-', ' '));
  return outcome === 'failed' ? style.red(outcome) : style.yellow(outcome);
}

export function stateText(step: StepReport, style: Style): string {
  const state = shownState(step);
  if (state === 'interrupted') return style.yellow(state);
  if (state === 'changed') return style.green(state);
  if (state === 'failed' || state === 'unknown') return style.red(state);
  return state === 'running' ? style.yellow('no end') : state === 'already-right' ? 'already right' : style.dim(state);
}
