import type { AuditRequest } from '../../operations/audit.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { withCluster } from '../open.ts';
import { auditLines, auditNotes } from '../views/human/audit.ts';

const INCOMPLETE = 3;

export const audit: Handler = async (session, _args, options) =>
  withCluster(
    session,
    async (context) => {
      const { readAudit } = await import('../../operations/audit.ts');
      const names = ['namespace', 'verb', 'user', 'resource', 'since', 'until', 'limit'];
      const request: AuditRequest = Object.fromEntries(
        Object.entries(options).filter(([name]) => names.includes(name)),
      );
      const read = readAudit(context, request, session.interruption.cancel);
      const report = await session.during(context.machines.asked, read);
      await session.print(document('Audit', report), () => auditLines(report, session.out));
      for (const note of auditNotes(report, request)) session.tell(note);
      return report.controlPlanes.some(({ is }) => is === 'unanswered') ? INCOMPLETE : 0;
    },
    // `connect: false` avoids a login to every machine, because audit logs are read only from the control planes.
    { software: 'unread', connect: false },
  );
