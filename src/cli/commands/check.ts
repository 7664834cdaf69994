import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { withCluster } from '../open.ts';
import { checkLines } from '../views/human/check.ts';

const UNHEALTHY = 3;

export const check: Handler = async (session) =>
  withCluster(
    session,
    async (context) => {
      const { runCheck } = await import('../../operations/check.ts');
      const report = await session.during(context.machines.asked, runCheck(context, session.interruption.cancel));
      await session.print(document('CheckReport', report), () => checkLines(report, session.out, session.columns));
      return report.ready ? 0 : UNHEALTHY;
    },
    // If the bundle or the repository is unavailable, that is reported as a finding, and the machines are still checked.
    // A version that apply would refuse is refused here too.
    { software: 'if-readable', anyVersion: false },
  );
