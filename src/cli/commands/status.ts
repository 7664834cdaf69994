import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { withTarget } from '../open.ts';
import { pageWriter } from '../page-writer.ts';
import { tellRunAtWork } from '../run-at-work.ts';
import type { Session } from '../session.ts';
import { setStatusLines } from '../views/human/etcd-cluster-status.ts';
import { statusLines } from '../views/human/status.ts';
import { watching } from '../watch.ts';

const UNHEALTHY = 3;

export const status: Handler = async (session, _args, options) => {
  const writePage = await pageWriter(session, options);
  return withTarget(
    session,
    async (target) => {
      const look = async (to: Session): Promise<number> => {
        const { kind, report } = await to.during(target.waitsFor, target.status(to.interruption.cancel));
        // A run in progress may explain the problems in the report, so the note about this run is printed first.
        if (kind === 'Status' && !report.healthy) await tellRunAtWork(to, target, report.findings);
        await to.print(document(kind, report), () =>
          kind === 'Status'
            ? statusLines(report, { style: to.out, columns: to.columns, rows: to.rows, verbose: to.options.verbose })
            : setStatusLines(report, to),
        );
        await writePage?.((pages) =>
          kind === 'Status'
            ? pages.statusPage(report, target.layout?.())
            : pages.setStatusPage(report, session.io.now().toISOString()),
        );
        return report.healthy ? 0 : UNHEALTHY;
      };
      return options.watch === true ? watching(session, look) : look(session);
    },
    // The software bundle may be missing, for example on a monitoring computer.
    { software: 'if-readable' },
  );
};
