import { checkRestore, type WhichRestore } from '../../operations/restore-request.ts';
import type { TargetOptions } from '../../operations/target.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { openOptions } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { namesTyped } from './apply.ts';
import { progressOf } from './backup.ts';
import { tellDoubt } from './backup-targets.ts';
import { askName, checkName } from './reset.ts';

/** Restores a backup, either to a cluster of machines or to an etcd on Kubernetes. */
export const restore: Handler = async (session, [named], options) => {
  const [{ readEtcdCluster }, { readConfig }, { openTarget }, operation] = await Promise.all([
    import('../../operations/etcd-cluster/read.ts'),
    import('../../operations/open/context.ts'),
    import('../../operations/target.ts'),
    import('../../operations/restore.ts'),
  ]);
  const which: WhichRestore = {
    ...(typeof named === 'string' ? { file: named } : {}),
    undo: options.undo === true,
    fromMember: options.fromMember === true,
    discardOld: options.discardOld === true,
    destroyed: (options.destroyed ?? []) as readonly string[],
  };
  const open = await openOptions(session);
  const set = await readEtcdCluster(open);
  checkRestore(set === null ? 'cluster' : 'etcd', which);
  const confirmed = typeof options.confirm === 'string' ? options.confirm : null;
  if (!session.options.yes || confirmed === null) session.ask('--yes, and --confirm with the cluster’s name');
  const cluster = (set ?? (await readConfig(open)).config).metadata.name;
  checkName(confirmed, cluster);
  const fetched =
    which.file === undefined ? {} : { file: await localFile(session, open, which.file, confirmed === null) };
  await using target = await openTarget(open);
  const report = await operation.restore(target, {
    ...which,
    ...fetched,
    ...shownBy(session, target),
    ...namesTyped(session),
    confirm: async (_plan, consequence) => {
      if (confirmed === null) await askName(session, cluster, consequence);
      return true;
    },
    skipBackup: options.skipBackup === true,
    onProgress: progressOf(session),
    commandLine: (command) => nextCommand(session.options, command),
    signals: session.interruption,
  });
  return report === null ? 1 : 0;
};

/** Returns the local file of a backup, which may have to come from the targets first. A user who is asked later only gets a warning about unreadable targets. */
async function localFile(session: Session, open: TargetOptions, named: string, isAsked: boolean): Promise<string> {
  const { backupToRestore } = await import('../../operations/backup/targets.ts');
  const fetching = backupToRestore(open, named, session.interruption.cancel, isAsked ? tellDoubt(session) : undefined);
  const file = await session.during(() => ['the targets of backups'], fetching);
  if (file !== named) session.tell(`restores ${file}`);
  return file;
}
