import { errorCodes } from '../../model/codes.ts';
import { type Finding, holdsSteps } from '../../model/finding.ts';
import { pathWord, word } from '../../model/shell-word.ts';
import { withFreeText } from '../../operations/reports/free-text.ts';
import { planDocument } from '../../operations/reports/plan-document.ts';
import type { PlanReport } from '../../operations/reports/plan-report.ts';
import type { Target } from '../../operations/target.ts';
import type { Handler } from '../define.ts';
import { choiceIn } from '../machine-choice.ts';
import { revertIn, withTarget } from '../open.ts';
import { pageWriter } from '../page-writer.ts';
import { tellRunAtWork } from '../run-at-work.ts';
import type { Session } from '../session.ts';
import { planLines } from '../views/human/plan.ts';
import type { PlanViewOptions } from '../views/human/plan-step.ts';

const CHANGES_PENDING = 2;

export const plan: Handler = async (session, _args, options) => {
  const writePage = await pageWriter(session, options);
  const show = async (target: Target): Promise<number> => {
    const { preview } = await import('../../operations/apply.ts');
    const report = await preview(target, {
      restartFounding: options.restartFounding === true,
      rebuild: (options.rebuild ?? []) as readonly string[],
      ...choiceIn(options),
      remove: (options.remove ?? []) as readonly string[],
      reading: (work) => session.during(target.waitsFor, work),
      signal: session.interruption.cancel,
    });
    const { result, unfit } = report;
    const document = planDocument(report);
    if (typeof options.out === 'string' && result.ok) {
      const { writeSavedPlan } = await import('../../operations/run/saved-plan.ts');
      await writeSavedPlan(options.out, document);
      session.tell(`Written to ${word(options.out)}. Run just this: keelson apply ${pathWord(options.out)}`);
    }
    const diff = options.diff === true;
    await session.print(document, () => planLines(report, viewOf(session, diff)));
    await writePage?.((pages) => pages.planPage(diff ? withFreeText(report) : report, target.layout?.()));
    const refusals = result.ok ? unfit : result.refusals;
    const isNeeded = !result.ok || result.plan.steps.length > 0;
    if (isNeeded && target.kind === 'cluster') await tellRunAtWork(session, target, refusals);
    if (refusals.length > 0) return exitOf(refusals);
    if (result.warnings.some(holdsSteps)) return 1;
    return options.detailedExitcode === true && isNeeded ? CHANGES_PENDING : 0;
  };
  return withTarget(session, show, revertIn(session, options));
};

function viewOf({ out: style, columns, options, io }: Session, diff: boolean): PlanViewOptions {
  return { style, columns, diff, verbose: options.verbose, isTerminal: io.stdout.isTTY === true };
}

/** Returns the highest exit code of the findings. For example, a refusal by a safety rule takes precedence over an unreadable fact. */
export function exitOf(findings: readonly Finding[]): number {
  return Math.max(1, ...findings.map(({ code }) => errorCodes[code].exit));
}

/** Prints the plan of a command with `--dry-run`, and returns the exit code. */
export async function showDryRun(session: Session, report: PlanReport, diff = false): Promise<number> {
  await session.print(planDocument(report), () => planLines(report, viewOf(session, diff)));
  const refusals = report.result.ok ? report.unfit : report.result.refusals;
  return refusals.length === 0 ? 0 : exitOf(refusals);
}
