import type { ErrorJson } from '../../../model/errors.ts';
import {
  type RunReport,
  type ShownState,
  type StepReport,
  shownState,
} from '../../../operations/reports/run-report.ts';
import { nameOf } from '../human/live-frame.ts';
import { outcomeText, processLines, stateText, took } from '../human/runs.ts';
import { escapeControls, pluralize, stopwatch } from '../human/text.ts';
import { type Content, type Html, html } from './html.ts';
import { nameList } from './machines.ts';
import { page } from './page.ts';
import { badge, bar, entries, entry, findingEntries, nextAction, programOutput, section, share, utc } from './parts.ts';
import { RISK_TONES } from './plan-steps.ts';
import { toned } from './tone.ts';

interface RunPageOptions {
  /** Sentences about what is wrong with the run's journal file. */
  damage: readonly string[];
  /** Whether to show the notes and the output of all steps, and not only of those that went wrong. */
  verbose: boolean;
  /** The current time. The HTML report shows it if the journal has no start time. */
  at: string;
}

export function runPage(report: RunReport, { damage, verbose, at }: RunPageOptions): string {
  const { run, command, cluster, user, operator, startedAt, endedAt, planDigest, steps, notes } = report;
  const outcome = toned((style) => outcomeText(report, style));
  const tally = Object.entries(TALLY).flatMap(([state, words]) => {
    const some = steps.filter((step) => shownState(step) === state).length;
    return some === 0 ? [] : [`${some} ${words}`];
  });
  const summary = `${pluralize(steps.length, 'step')}: ${tally.join(', ')}.`;
  const failures = failuresOf(report);
  const noted = notes.map((note) => entry('plain', html`<span class="day">${utc(note.at)}</span> ${note.text}`));
  return page({
    kind: command === '' ? 'Run' : `Run of ${command}`,
    subject: cluster === '' ? (run ?? '?') : `Cluster ${cluster}`,
    at: startedAt ?? at,
    verdict: outcome,
    remarks: [steps.length === 0 ? 'The journal has no step.' : summary, ...processLines(report), ...damage],
    facts: [
      ['Run', html`<code>${run}</code>`],
      ['By', user !== '' && `${user}@${operator}`],
      ['Ended', endedAt !== null && utc(endedAt)],
      ['Took', endedAt !== null && took(report)],
      ['Digest of the plan', planDigest !== '' && html`<code class="digest">${planDigest}</code>`],
    ],
    body: [
      failures.length > 0 && section('What went wrong', entries(failures)),
      steps.length > 0 && section('Steps', stepChart(report, verbose)),
      noted.length > 0 && section('Notes', entries(noted)),
    ],
  });
}

const TALLY = {
  changed: 'changed something',
  'already-right': 'already right',
  failed: 'failed',
  interrupted: 'interrupted',
  unknown: 'with an unknown result',
  running: 'without an end',
  waiting: 'not started',
} as const satisfies Record<ShownState, string>;

/** Returns the errors of the steps, and the run's own error unless it repeats one of them. */
function failuresOf({ steps, error }: RunReport): Html[] {
  const ofSteps = steps.flatMap((step, n) => {
    if (step.error === undefined) return [];
    const head = html`<p><b><a href="#step-${n + 1}">Step ${n + 1}</a>, ${nameOf(step.on)}: ${step.title}</b></p>`;
    return [failure(head, step.error, `${step.output ?? ''}${step.error.output ?? ''}`)];
  });
  if (error === undefined) return ofSteps;
  if (steps.some((step) => escapeControls(step.error?.message ?? '') === escapeControls(error.message))) return ofSteps;
  const { findings = [], output = '' } = error;
  return [...ofSteps, ...(findings.length > 1 ? findingEntries(findings) : [failure(null, error, output)])];
}

function failure(head: Content, { code, message, action }: ErrorJson, output: string): Html {
  return entry('bad', [
    head,
    html`<p>${message}</p>`,
    nextAction(action),
    programOutput(output),
    html`<p class="quiet small">error · <code>${code}</code></p>`,
  ]);
}

/** If more than this number of steps of one kind have the same result, they share a row. A step that went wrong always has its own row. */
const MOST_ROWS = 20;

function isWrong({ state }: StepReport): boolean {
  return state === 'failed' || state === 'unknown' || state === 'running';
}

function stepChart(report: RunReport, verbose: boolean): Html {
  const whole = spanOf([report, ...report.steps]);
  const [from, to] = [Date.parse(whole.startedAt ?? ''), Date.parse(whole.lastAt ?? '')];
  const groups = Map.groupBy(report.steps, ({ kind, state, risk }) => `${kind} ${state} ${risk}`);
  const rows = report.steps.map((step, n) => {
    const group = groups.get(`${step.kind} ${step.state} ${step.risk}`) ?? [];
    const same = verbose || isWrong(step) || group.length <= MOST_ROWS ? [step] : group;
    if (same[0] !== step) return null;
    const { startedAt, lastAt } = spanOf(same);
    const state = toned((style) => (step.state === 'waiting' ? TALLY.waiting : stateText(step, style)));
    const about = [
      same.length === 1 ? nameOf(step.on) : `with ${same.length - 1} more of this kind`,
      ...(startedAt === null ? [] : [`began ${startedAt.slice(11, 19)}`]),
      ...(step.endedAt === null ? [] : [`took ${took({ startedAt, endedAt: lastAt })}`]),
      ...(same.length === 1 && step.attempts > 1 ? [`${step.attempts} tries`] : []),
    ];
    const end = step.state === 'running' ? to : Date.parse(lastAt ?? '');
    return html`<div class="row" id="step-${n + 1}"><div class="numbered">
      <span class="number ${step.risk !== 'safe' && RISK_TONES[step.risk]}">${n + 1}</span><div>
      <p class="split"><b>${step.title}</b>${badge(state)}</p>
      <p class="quiet small">${[...about, ...(step.risk === 'safe' ? [] : [step.risk])].join(' · ')}</p>
      ${same.length > 1 && nameList([...new Set(same.map(({ on }) => nameOf(on)))])}
      ${(verbose || isWrong(step)) && step.notes.map(({ at, text }) => html`<p class="quiet small">${at.slice(11, 19)} ${text}</p>`)}
      ${step.error === undefined && (verbose || isWrong(step)) && programOutput(step.output ?? '')}
      </div></div>
      <svg aria-hidden="true"><line x2="100%" y1="50%" y2="50%"/>${startedAt !== null && bar(share(Date.parse(startedAt), from, to), share(end, from, to), state.tone)}</svg>
    </div>\n`;
  });
  const axis = html`<div class="row axis" aria-hidden="true"><div></div><svg><text class="first" y="65%">0:00</text><text x="50%" y="65%">time since the start</text><text class="last" x="100%" y="65%">${stopwatch(to - from || 0)}</text></svg></div>`;
  return html`<div class="card chart">${axis}${rows}</div>`;
}

/** Returns the first and the last time that the journal has for these parts of a run. */
function spanOf(parts: readonly Pick<StepReport, 'startedAt' | 'endedAt'>[]): {
  startedAt: string | null;
  lastAt: string | null;
} {
  const times = parts.flatMap(({ startedAt, endedAt }) => [startedAt, endedAt].filter((at) => at !== null)).toSorted();
  return { startedAt: times[0] ?? null, lastAt: times.at(-1) ?? null };
}
