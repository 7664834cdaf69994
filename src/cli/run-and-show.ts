import type { Finding } from '../model/finding.ts';
import { document } from '../operations/reports/document.ts';
import type { PlanReport } from '../operations/reports/plan-report.ts';
import type { RunReport } from '../operations/reports/run-report.ts';
import type { Tells } from '../operations/run/run-and-report.ts';
import type { PlannedStep } from '../plan/types.ts';
import { nextCommand } from './next-command.ts';
import type { Session } from './session.ts';
import { startProgress } from './start-progress.ts';
import { planLines } from './views/human/plan.ts';
import { summaryLines } from './views/human/runs.ts';
import type { Progress } from './views/progress.ts';

/** Returns callbacks that show the progress of an operation at the terminal. `waitsFor` returns the machines that have not answered yet. */
export function shownBy(
  session: Session,
  { waitsFor = () => [], diff }: { waitsFor?: () => readonly string[]; diff?: unknown } = {},
): Required<Tells> & Required<Pick<Progress, 'aside'>> {
  let progress: Progress | null = null;
  let planned: readonly PlannedStep[] = [];
  const warnings: Finding[] = [];
  return {
    aside: (work) => progress?.aside?.(work) ?? work(),
    note: (text) => (progress === null ? session.tell(text) : progress.note(text)),
    plan: (report) => {
      planned = report.result.ok ? report.result.plan.steps : [];
      warnings.push(...report.result.warnings);
      showPlan(session, report, diff);
    },
    event: (event) => progress?.event(event),
    report: (report, next) => showSummary(session, report, warnings, next),
    reportsLast: session.options.output !== 'human',
    reading: (work) => session.during(waitsFor, work),
    running: async (work) => {
      progress = startProgress(session, planned);
      const silence = session.interruption.announceTo(progress.stopping);
      try {
        return await work();
      } finally {
        silence();
        progress.close();
        progress = null;
      }
    },
  };
}

/** Shows a plan before the user is asked about it. A log of `apply --yes` gets a brief plan, because nobody is asked and each step gets a line when it ends. */
function showPlan({ io, err, columns, options, tell }: Session, report: PlanReport, diff?: unknown): void {
  const isTerminal = io.stderr.isTTY === true;
  // Other plans stay whole, because their safe steps tell of consequences, such as the clients that a rotation locks out.
  const brief = report.intent.kind === 'apply' && options.yes && !isTerminal && !options.verbose && diff !== true;
  const view = { style: err, columns, diff: diff === true, verbose: options.verbose, brief, isTerminal };
  tell(`${planLines(report, view).join('\n')}\n`);
}

/** JSON and YAML show no plan, so the run's document has the warnings of its plans. */
async function showSummary(
  session: Session,
  report: RunReport,
  warnings: readonly Finding[],
  next?: string,
): Promise<void> {
  const well = report.outcome === 'done' || report.outcome === 'nothing-to-do';
  const names = [...(report.kubeconfigsRevoked ? ['kubeconfig'] : []), ...(well && next !== undefined ? [next] : [])];
  const commands = names.map((name) => nextCommand(session.options, name));
  await session.print(document('Run', { ...report, ...(warnings.length > 0 && { warnings }) }), () =>
    summaryLines(report, { style: session.out, next: commands }),
  );
}
