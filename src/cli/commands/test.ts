import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { withCluster } from '../open.ts';
import { podTestLines } from '../views/human/pod-test.ts';

const UNHEALTHY = 3;

export const test: Handler = async (session, [hosts]) =>
  withCluster(
    session,
    async (context) => {
      const { testPods } = await import('../../operations/pod-test/operation.ts');
      const request = { hosts: hosts as readonly string[], signal: session.interruption.cancel };
      const report = await session.during(context.machines.asked, testPods(context, request));
      await session.print(document('PodTest', report), () => podTestLines(report, session.out, session.columns));
      return report.passed ? 0 : UNHEALTHY;
    },
    { software: 'if-readable' },
  );
