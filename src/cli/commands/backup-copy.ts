import { KeelsonError } from '../../model/errors.ts';
import { word } from '../../model/shell-word.ts';
import { backupToRestore } from '../../operations/backup/targets.ts';
import { exportNamespace } from '../../operations/backup-copy/export.ts';
import { checkKubectl, runKubectl } from '../../operations/backup-copy/kubectl.ts';
import { type CopyRequest, withCopy } from '../../operations/backup-copy/serve.ts';
import type { Context } from '../../operations/open/context.ts';
import { prepareForSecrets } from '../../operations/open/secret-output.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions, withCluster } from '../open.ts';
import type { Session } from '../session.ts';
import { tellDoubt } from './backup-targets.ts';

export const backupKubectl: Handler = async (session, [named, words]) => {
  const { io, options } = session;
  if (options.output !== 'human')
    throw new KeelsonError('usage', `-o ${options.output} does not reach kubectl before --`, {
      action: `Put kubectl’s arguments after --: keelson backup kubectl latest -- get pods -o ${options.output}`,
    });
  const args = words as readonly string[];
  await checkKubectl(args, io.env);
  return withBackup(session, String(named), (context, request) =>
    withCopy(context, request, ({ kubeconfig }, signal) => runKubectl(kubeconfig, args, io.env, signal)),
  );
};

export const backupExport: Handler = async (session, [named], options) => {
  const [namespace, ...more] = (options.namespace ?? []) as readonly string[];
  if (namespace === undefined || more.length > 0)
    throw new KeelsonError('usage', 'an export needs exactly one namespace', {
      action: 'Give --namespace once. To see the names, run keelson backup kubectl latest -- get namespaces.',
    });
  await prepareForSecrets(session.io.stdout);
  const report = await withBackup(session, String(named), (context, request) =>
    exportNamespace(context, request, namespace),
  );
  // The manifests bypass `print`, which rewrites text that looks like one of keelson's commands.
  if (session.options.output === 'human') for (const text of report.manifests) session.io.stdout.write(`---\n${text}`);
  else await session.print(document('BackupExport', { namespace, ...report }), () => []);
  for (const note of report.notes) session.tell(note);
  for (const gap of report.unread) session.tell(`${session.err.yellow('!')} The export lacks ${gap}`);
  return report.unread.length === 0 ? 0 : 3;
};

/** Opens the cluster, and fetches the backup from its target if this computer does not have it. */
async function withBackup<T>(
  session: Session,
  named: string,
  use: (context: Context, request: CopyRequest) => Promise<T>,
): Promise<T> {
  const open = { ...(await openOptions(session)), lenient: true };
  const signal = session.interruption.cancel;
  const run = async (context: Context): Promise<T> => {
    if (named === 'latest' && context.config.spec.backup === undefined)
      throw new KeelsonError('usage', 'latest is the newest scheduled backup, but cluster.yaml has no spec.backup', {
        action: 'Name a backup’s file instead of latest.',
      });
    const fetching = backupToRestore(open, named, signal, tellDoubt(session));
    const file = await session.during(() => ['the targets of backups'], fetching);
    if (file !== named) session.tell(`reads ${word(file)}`);
    return use(context, { file, note: session.tell, signal });
  };
  return withCluster(session, run, { ...open, connect: false, software: 'if-readable', offline: true });
}
