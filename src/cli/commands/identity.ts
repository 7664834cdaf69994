import { recipientName } from '../../config/fields/grammar.ts';
import { KeelsonError } from '../../model/errors.ts';
import { showIdentity } from '../../operations/identity.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';

export const identity: Handler = async (session, [given]) => {
  const name = recipientName.safeParse(given ?? session.io.env.USER).data;
  if (given !== undefined && name === undefined)
    throw new KeelsonError('usage', `${JSON.stringify(given)} cannot be the name of a recipient`, {
      action: 'Use letters, digits and . _ @ -, and begin with a letter.',
    });
  const report = await showIdentity(session.options);
  const { file, made, publicKeys } = report;
  const recipients = publicKeys.map((key) => ({ ...(name !== undefined && { name }), key }));
  await session.print(document('Identity', { ...report, recipients }), () => [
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
