import { Secret } from '../../model/secret.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { openOptions } from '../open.ts';

export const login: Handler = async (session, [host], { passwordStdin }) => {
  const { storeLogins } = await import('../../operations/credentials/login.ts');
  const report = await storeLogins(await openOptions(session), {
    ...(typeof host === 'string' ? { host } : {}),
    note: session.tell,
    ask: async ({ host: at, user }) =>
      passwordStdin === true
        ? new Secret((await session.io.readStdin()).replace(/\r?\n$/, ''))
        : session.askSecret(`Password of ${user} for ${at}`, '--password-stdin'),
  });
  await session.print(document('Login', report), () =>
    report.stored.length === 0
      ? [
          report.accounts.length === 0
            ? 'cluster.yaml names no account: nothing needs a password.'
            : 'The vault has every password that cluster.yaml needs. Name a host to replace its password.',
        ]
      : [
          ...report.stored.map(({ host: at, user }) => `The vault has the password of ${user} for ${at}.`),
          `next: ${nextCommand(session.options, 'apply')}`,
        ],
  );
  return 0;
};
