import type { RunEvent, RunProcess } from '../../model/events.ts';
import { document } from '../../operations/reports/document.ts';
import { listedRun, type RunReport, reportOf } from '../../operations/reports/run-report.ts';
import type { ProcessState, RunRecord } from '../../operations/runs.ts';
import type { Handler } from '../define.ts';
import { openOptions } from '../open.ts';
import { pageWriter } from '../page-writer.ts';
import { runLines, runListLines } from '../views/human/runs.ts';

export const runs: Handler = async (session, _args, options) => {
  const { mapRuns, openRuns, processStates, readLastChange } = await import('../../operations/runs.ts');
  const limit = typeof options.limit === 'number' ? options.limit : undefined;
  const stateOf = await processStates();
  const asked = { limit, signal: session.interruption.cancel };
  const open = await openOptions(session);
  const listed = await mapRuns(await openRuns(open), asked, (r) => listedRun(asReport(r, stateOf)));
  const runs = listed.map(({ run }) => run);
  const lastChange = await readLastChange(open);
  await session.print(document('RunList', { runs, ...(lastChange && { lastChange }) }), () =>
    runListLines(listed, session.out, session.columns, lastChange),
  );
  return 0;
};

export const runsShow: Handler = async (session, [id], options) => {
  const writePage = await pageWriter(session, options);
  const { openRuns, processStates, readRun } = await import('../../operations/runs.ts');
  const record = await readRun(await openRuns(await openOptions(session)), id as string);
  const report = asReport(record, await processStates());
  const damaged =
    record.damagedLines.length > 0 ? [`  damaged lines of the journal: ${record.damagedLines.join(', ')}`] : [];
  const torn = record.torn
    ? ['  the journal’s last line is cut off: the process died while it wrote, or the file was damaged since']
    : [];
  await session.print(document('Run', { ...report, torn: record.torn, damagedLines: record.damagedLines }), () => [
    ...runLines(report, { style: session.out, columns: session.columns, verbose: session.options.verbose }),
    ...damaged,
    ...torn,
  ]);
  const about = { damage: [...damaged, ...torn], verbose: session.options.verbose, at: session.io.now().toISOString() };
  await writePage?.((pages) => pages.runPage(report, about));
  return 0;
};

/** Builds the report of a run from its journal. If the journal has no final event, also checks whether the run's process is still alive. */
function asReport(
  { run, events, torn, damagedLines }: RunRecord<RunEvent>,
  stateOf: (process: RunProcess) => ProcessState,
): RunReport {
  const whole = !torn && damagedLines.length === 0;
  const report: RunReport = { ...reportOf(events), run, ...(whole ? {} : { damaged: true }) };
  if (report.process === null || report.outcome !== 'unfinished') return report;
  return { ...report, process: { ...report.process, state: stateOf(report.process) } };
}
