import { showIdentity } from '../../operations/identity.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';

export const identity: Handler = async (session, [given]) => {
  const report = await showIdentity({
    ...session.options,
    name: given as string | undefined,
    user: session.io.env.USER,
  });
  const { file, made, publicKeys, name } = report;
  await session.print(document('Identity', report), () => [
    `${made ? 'Made your identity' : 'Your identity is'} ${file}. Keep it secret, and keep a copy in a password manager.`,
    ...publicKeys.map((key) => `Public key: ${key}`),
    '',
    'Send these lines to somebody who can open the vault. That person adds them to cluster.yaml, and runs keelson apply.',
    '',
    'spec:',
    '  vault:',
    '    recipients:',
    ...publicKeys.map((key) => `      - ${name === undefined ? key : `{ name: ${name}, key: ${key} }`}`),
  ]);
  return 0;
};
