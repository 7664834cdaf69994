import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions } from '../open.ts';
import { findingsBlock } from '../views/human/finding.ts';
import { pluralize } from '../views/human/text.ts';

export const validate: Handler = async (session) => {
  const { validateCluster } = await import('../../operations/validate.ts');
  const report = await validateCluster(await openOptions(session));
  const { file, cluster, hosts, members, warnings = [] } = report;
  const what =
    members === undefined
      ? `cluster ${cluster}, ${pluralize(hosts, 'machine')}`
      : `etcd ${cluster} on Kubernetes, ${pluralize(members, 'member')}`;
  await session.print(document('Validated', report), () => [
    ...findingsBlock('Warnings', warnings, session.out, session.columns),
    `${file === '-' ? 'Standard input' : file} is valid: ${what}.`,
  ]);
  return 0;
};
