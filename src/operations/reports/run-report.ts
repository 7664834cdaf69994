import type { ErrorJson } from '../../model/errors.ts';
import type { EventStep, RunEvent, RunProcess } from '../../model/events.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId, RunId, StepId } from '../../model/ids.ts';
import type { Rehearsal } from '../drill/report.ts';
import type { ProbeReport } from './probe-report.ts';

export interface StepReport {
  id: StepId;
  kind: string;
  on: HostId;
  title: string;
  risk: EventStep['risk'];
  /** `waiting` means that the step never started. `running` means that the journal has no end event for it: the step still runs, or the process has died. */
  state: 'waiting' | 'running' | 'changed' | 'already-right' | 'failed' | 'unknown';
  attempts: number;
  startedAt: string | null;
  endedAt: string | null;
  notes: readonly { at: string; text: string }[];
  /** The output of the step's programs. */
  output?: string;
  error?: ErrorJson;
}

/** A run, reconstructed from its events. The report has the same form for active runs and for old journals. */
export interface RunReport {
  run: RunId | null;
  command: string;
  cluster: string;
  user: string;
  operator: string;
  fence: number;
  planDigest: string;
  startedAt: string | null;
  endedAt: string | null;
  /** `unfinished` means that the journal has no final event: the run is still active, or its process has died. */
  outcome: 'done' | 'failed' | 'cancelled' | 'unfinished' | 'nothing-to-do';
  /** The process of the run, and whether it is alive; null in journals without this information. */
  process: (RunProcess & { state?: 'running' | 'dead' | 'unknown' }) | null;
  steps: readonly StepReport[];
  notes: readonly { at: string; text: string }[];
  /** The results of the test requests to etcd, the API and DNS during the run. Present only after a disruptive apply on a running cluster. */
  writes?: ProbeReport;
  /**
   * The earlier runs of the same command; an upgrade, for example, has several runs. `writes` covers these runs too. This field is not stored in the journal.
   */
  earlier?: readonly Omit<RunReport, 'earlier' | 'writes'>[];
  /** Present if the command's final wait has not seen a healthy cluster: says what is left. This field is not stored in the journal. */
  unhealthy?: readonly Finding[];
  /** The rehearsal of the upgrade, with which `prepare` ends. This field is not stored in the journal. */
  rehearsal?: Rehearsal;
  /** Set after a restore of a Kubernetes cluster, which revokes the files of plain `keelson kubeconfig`. This field is not stored in the journal. */
  kubeconfigsRevoked?: true;
  error?: ErrorJson;
  /** Set if lines of the journal are missing or damaged. The report may then be incomplete. */
  damaged?: true;
}

/** A run as shown by `keelson runs`. The steps are left out, so that a list with years of runs stays small. `runs show` includes them. */
export interface ListedRun {
  run: Omit<RunReport, 'steps' | 'notes'> & { stepCount: number };
  /** The number of steps that have ended successfully. */
  done: number;
}

export const noRun: RunReport = {
  run: null,
  command: '',
  cluster: '',
  user: '',
  operator: '',
  fence: 0,
  planDigest: '',
  startedAt: null,
  endedAt: null,
  outcome: 'unfinished',
  process: null,
  steps: [],
  notes: [],
};

export function reportOf(events: Iterable<RunEvent>): RunReport {
  const run = reporter();
  for (const event of events) run.add(event);
  return run.report;
}

type Changeable<T> = { -readonly [Key in keyof T]: T[Key] };
type ChangingStep = Changeable<StepReport> & { notes: StepReport['notes'][number][] };

/** Builds a run's report from its events. `add` modifies `report` in place, because copying the steps of a thousand machines at each event would be too slow. */
export function reporter(): { readonly report: RunReport; readonly add: (event: RunEvent) => void } {
  const notes: RunReport['notes'][number][] = [];
  const report: Changeable<RunReport> = { ...noRun, notes };
  const steps = new Map<StepId, ChangingStep>();
  return {
    report,
    add: (event) => {
      // Ignores events about steps that are not in the plan.
      if ('step' in event) {
        const step = steps.get(event.step);
        if (step !== undefined) changeStep(step, event);
      } else if (event.type === 'run.opened') {
        Object.assign(report, headOf(event), { process: event.process });
      } else if (event.type === 'run.started') {
        steps.clear();
        for (const step of event.plan.steps) steps.set(step.id, waiting(step));
        const { fence, plan } = event;
        Object.assign(report, headOf(event), { fence, planDigest: plan.digest, steps: [...steps.values()] });
      } else if (event.type === 'run.note') {
        notes.push({ at: event.at, text: event.text });
      } else if (event.type === 'run.finished') {
        Object.assign(report, { outcome: event.outcome, endedAt: event.at });
        if (event.error !== undefined) report.error = event.error;
      }
    },
  };
}

/** Returns the fields that both `run.opened` and `run.started` have. */
function headOf({
  run,
  command,
  cluster,
  user,
  operator,
  at,
}: Extract<RunEvent, { type: 'run.opened' | 'run.started' }>) {
  return { run, command, cluster, user, operator, startedAt: at };
}

function waiting({ id, kind, on, title, risk }: EventStep): ChangingStep {
  const begin = { state: 'waiting', attempts: 0, startedAt: null, endedAt: null, notes: [] } as const;
  return { id, kind, on, title, risk, ...begin, notes: [] };
}

function changeStep(step: ChangingStep, event: Extract<RunEvent, { step: StepId }>): void {
  switch (event.type) {
    case 'step.started':
      step.state = 'running';
      step.attempts = event.attempt;
      step.startedAt ??= event.at;
      break;
    case 'step.note':
      step.notes.push({ at: event.at, text: event.text });
      break;
    case 'step.output':
      step.output = `${step.output ?? ''}${event.text}\n`;
      break;
    case 'step.finished':
      step.state = event.outcome;
      step.endedAt = event.at;
      if ('error' in event) step.error = event.error;
  }
}

export function listedRun({ steps, notes: _notes, ...rest }: RunReport): ListedRun {
  const done = steps.filter(({ state }) => state === 'changed' || state === 'already-right').length;
  return { run: { ...rest, stepCount: steps.length }, done };
}

/** Returns the reports of all runs of one command, the oldest first. The argument is the report of the command's last run. */
export function runsOf({ earlier = [], writes: _writes, ...last }: RunReport): NonNullable<RunReport['earlier']> {
  return [...earlier, last].filter(({ run }) => run !== null);
}

export type ShownState = StepReport['state'] | 'interrupted';

/** Returns a step's state for people. Journals and JSON say `failed` for a step that Ctrl-C or `--timeout` has stopped, although nothing is wrong with it. */
export function shownState({ state, error }: Pick<StepReport, 'state' | 'error'>): ShownState {
  return state === 'failed' && error?.code === 'interrupted' ? 'interrupted' : state;
}

export function isEnded({ state }: StepReport): boolean {
  return state !== 'waiting' && state !== 'running';
}

/** Returns the milliseconds between start and end; null while one of them is missing. */
export function tookMs(part: { startedAt: string | null; endedAt: string | null }): number | null {
  if (part.startedAt === null || part.endedAt === null) return null;
  return Date.parse(part.endedAt) - Date.parse(part.startedAt);
}
