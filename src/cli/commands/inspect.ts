import { document } from '../../operations/reports/document.ts';
import { inspect as inspectCluster } from '../../operations/unmanaged/inspect.ts';
import type { Handler } from '../define.ts';
import { pageWriter } from '../page-writer.ts';
import { loginOf } from '../unmanaged.ts';
import { inspectionLines } from '../views/human/inspection.ts';

const UNHEALTHY = 3;

export const inspect: Handler = async (session, [hosts], options) => {
  const writePage = await pageWriter(session, options);
  const login = loginOf(session, hosts as readonly string[], options);
  const report = await inspectCluster(login, session.interruption.cancel, session.during);
  await session.print(document('Inspection', report), () =>
    inspectionLines(report, { style: session.out, columns: session.columns, verbose: session.options.verbose }),
  );
  await writePage?.((pages) => pages.inspectionPage(report));
  return report.healthy ? 0 : UNHEALTHY;
};
