import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { withCluster } from '../open.ts';
import { recoveredLines, recoveryLines } from '../views/human/recovery.ts';

export const vaultRecover: Handler = async (session, _args, { except }) =>
  withCluster(
    session,
    async (context) => {
      const { recoverVault } = await import('../../operations/recover/recover.ts');
      const { name } = context.subject.config.metadata;
      const report = await recoverVault(context, {
        except: (except ?? []) as readonly string[],
        signal: session.interruption.cancel,
        confirm: (plan) => {
          session.tell(recoveryLines(plan, session.err, session.columns).join('\n'));
          return session.confirm(`Write this vault for cluster ${name}?`);
        },
      });
      if (report === null) return 1;
      if (report === 'nothing-lost') {
        await session.print(document('VaultRecovery', { cluster: name, recovered: false }), () => [
          `The vault of ${name} is complete: there is nothing to recover.`,
        ]);
        return 0;
      }
      const isReady = report.next !== null && 'steps' in report.next && report.next.steps === 0;
      const replacesCa = report.findings.some(({ code }) => code === 'recover.ca-replaced');
      const resume = report.resume?.replace(/^keelson /, '');
      const next = replacesCa ? 'rotate etcd-ca' : (resume ?? (isReady ? 'status' : 'plan'));
      await session.print(document('VaultRecovery', { recovered: true, ...report }), () =>
        recoveredLines(report, nextCommand(session.options, next)),
      );
      return 0;
    },
    { software: 'if-readable' },
  );
