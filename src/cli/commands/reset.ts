import { KeelsonError } from '../../model/errors.ts';
import type { Handler } from '../define.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { isTyped } from '../type-name.ts';

export const reset: Handler = async (session, [named], options) => {
  const hosts = named as readonly string[];
  const confirmed = typeof options.confirm === 'string' ? options.confirm : null;
  return withTarget(
    session,
    async (target) => {
      const operations = await import('../../operations/run-reset.ts');
      checkName(confirmed, target.name);
      await operations.reset(target, {
        ...shownBy(session, { diff: options.diff }),
        hosts,
        skipBackup: options.skipBackup === true,
        except: (options.except ?? []) as readonly string[],
        confirm: async () => {
          if (confirmed === null) await askName(session, target.name);
          return true;
        },
        signals: session.interruption,
      });
      return 0;
    },
    { former: hosts, lenient: true },
  );
};

export function checkName(given: string | null, cluster: string): void {
  if (given === null || given === cluster) return;
  throw new KeelsonError('usage', `--confirm ${given} does not match: the cluster is called ${cluster}`, {
    action: 'Check that this is the right cluster. Nothing was changed.',
  });
}

/** Asks the user to type the cluster's name. `--yes` does not replace this answer, because removed data cannot be recovered. */
export async function askName(
  session: Session,
  cluster: string,
  what = 'This removes etcd’s data and keys permanently.',
): Promise<void> {
  const prompter = session.ask(`--confirm ${cluster}`);
  const question = `${what} Type the cluster’s name (${cluster}) to go on`;
  if (await isTyped(prompter, question, cluster)) return;
  throw new KeelsonError('usage', 'you did not type the cluster’s name', {
    action: 'Nothing was changed. Run the same command again, and type the name.',
  });
}
