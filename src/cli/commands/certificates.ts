import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { revertIn, withCluster } from '../open.ts';
import { certificatesLines } from '../views/human/certificates.ts';
import { applyTo } from './apply.ts';
import { exitOf } from './plan.ts';

export const certificates: Handler = async (session) =>
  withCluster(
    session,
    async (context) => {
      const { readCertificates } = await import('../../operations/credentials/certificates.ts');
      const read = readCertificates(context, session.interruption.cancel);
      const report = await session.during(context.machines.asked, read);
      await session.print(document('Certificates', report), () =>
        certificatesLines(report, session.out, session.columns),
      );
      const { certificates: found, unread = [] } = report;
      return found.length === 0 && unread.length > 0 ? exitOf(unread) : 0;
    },
    // Reading certificates does not require the software bundle.
    { software: 'if-readable' },
  );

export const certificatesRenew: Handler = async (session, [machines], options) =>
  withCluster(
    session,
    async (context) => {
      const { machinesTarget } = await import('../../operations/machines-target.ts');
      return applyTo(session, machinesTarget(context), options);
    },
    { leaving: true, lenient: true, renew: machines as readonly string[], ...revertIn(session, options) },
  );
