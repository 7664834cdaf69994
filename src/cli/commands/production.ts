import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { withCluster } from '../open.ts';
import { pageWriter } from '../page-writer.ts';
import { productionLines } from '../views/human/production.ts';

export const production: Handler = async (session, _args, options) => {
  const writePage = await pageWriter(session, options);
  return withCluster(
    session,
    async (context) => {
      const { readProduction } = await import('../../operations/status/production.ts');
      const read = readProduction(context, session.interruption.cancel);
      const report = await session.during(context.machines.asked, read);
      await session.print(document('Production', report), () => productionLines(report, session.out, session.columns));
      const { layoutOf } = await import('../../operations/reports/layout.ts');
      await writePage?.((pages) => pages.productionPage(report, layoutOf(context.config)));
      return 0;
    },
    { software: 'if-readable' },
  );
};
