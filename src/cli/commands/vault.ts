import { word } from '../../model/shell-word.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { withCluster } from '../open.ts';
import { recoveredLines, recoveryLines } from '../views/human/recovery.ts';
import { choiceLines } from '../views/human/vault-choice.ts';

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

export const vaultChoose: Handler = async (session, [name]) =>
  withCluster(
    session,
    async (context) => {
      const { chooseVault } = await import('../../operations/vault/choose.ts');
      const report = await chooseVault(context, {
        ...(typeof name === 'string' && { name }),
        note: session.tell,
        signal: session.interruption.cancel,
        confirm: (chosen, others) => {
          const kept = others.length === 0 ? [] : ['It sets aside:', ...choiceLines(others)];
          session.tell(['keelson goes on with:', ...choiceLines([chosen]), ...kept].join('\n'));
          return session.confirm('Go on with this version, for everybody?');
        },
      });
      if (report === null) return 1;
      const { choices, chosen, setAside } = report;
      const next = (line: string) => `next: ${nextCommand(session.options, line)}`;
      await session.print(document('VaultChoice', report), () => {
        if (chosen !== undefined) return [...setAside.map((folder) => `Kept in ${word(folder)}.`), next('plan')];
        if (choices.length === 0) return ['Neither this directory nor a machine that answers has a vault.'];
        if (choices.length === 1) return [...choiceLines(choices), 'No other version stands against this one.'];
        const advice = 'Choose the version whose keys the cluster uses: keelson plan refuses one that lacks them.';
        return [...choiceLines(choices), advice, next('vault choose NAME')];
      });
      return 0;
    },
    { software: 'unread', lenient: true, offline: true, cached: true },
  );
