import type { Target } from '../operations/target.ts';
import { runRotation } from './commands/rotate.ts';
import { nextCommand } from './next-command.ts';
import type { Session } from './session.ts';

/** Offers the rotation that ends the access of removed people. It runs only if a person agrees at a terminal: `--yes` is no answer to this question. */
export async function offerRotation(session: Session, target: Target): Promise<number> {
  const { options, io, err } = session;
  const kept = (await target.keptAccess?.()) ?? null;
  if (kept === null) return 0;
  const { warning, names, hasCredentials } = kept;
  session.tell(`\n${err.yellow('!')} ${warning.message}`);
  if (hasCredentials) session.tell(`  ${warning.action}`);
  if (names.length === 0) return 0;
  const command = nextCommand(options, `rotate ${names.join(' ')} --stolen`);
  const clients =
    target.servesOthers === true
      ? 'etcd’s clients then need new certificates'
      : 'Everybody then needs a new kubeconfig, and your pods that use the API need a restart';
  session.tell(`  A rotation replaces these keys. ${clients}.`);
  const mayAsk = io.interactive && !options.yes && options.output === 'human';
  if (mayAsk && (await session.confirm(`Run ${command} now?`)))
    return runRotation(session, target, { names, stolen: true });
  session.tell(`  next: ${command}`);
  return 0;
}
