import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { versionReport, versionText } from '../version.ts';

export const version: Handler = async (session) => {
  const report = versionReport();
  await session.print(document('Version', report), () => [
    versionText(report),
    `node ${report.node} on ${report.platform}`,
  ]);
  return 0;
};
