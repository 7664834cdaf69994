import { drillBackup } from '../../operations/drill/drill.ts';
import type { Context } from '../../operations/open/context.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions, withCluster } from '../open.ts';
import { drillLines } from '../views/human/drill.ts';

export const backupDrill: Handler = async (session, [named]) => {
  const open = { ...(await openOptions(session)), lenient: true };
  const backup = typeof named === 'string' ? named : 'latest';
  const run = (context: Context) =>
    drillBackup(context, open, { backup, note: session.tell, signal: session.interruption.cancel });
  const report = await withCluster(session, run, { ...open, connect: false, software: 'if-readable', offline: true });
  const view = { style: session.out, verbose: session.options.verbose };
  await session.print(document('BackupDrill', report), () => drillLines(report, view));
  return report.passed ? 0 : 3;
};
