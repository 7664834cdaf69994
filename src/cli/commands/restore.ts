import { existsSync } from 'node:fs';
import { KeelsonError } from '../../model/errors.ts';
import { word } from '../../model/shell-word.ts';
import { newerHere } from '../../operations/backup/local.ts';
import { identityFileOf } from '../../operations/open/identity-file.ts';
import {
  checkRestore,
  type RestoreTargetRequest,
  type WhichRestore,
} from '../../operations/restore/restore-request.ts';
import type { TargetOptions } from '../../operations/target.ts';
import { consentsOf } from '../consents.ts';
import type { Handler } from '../define.ts';
import { clusterArguments, nextCommand } from '../next-command.ts';
import { openOptions, revertIn } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { harmlessReport, joinAllWords, pluralize } from '../views/human/text.ts';
import { progressOf, vaultLine } from './backup.ts';
import { tellDoubt } from './backup-targets.ts';
import { trustHosts } from './hosts-trust.ts';
import { askName, checkName } from './reset.ts';

/** Restores a backup, either to a cluster of machines or to an etcd on Kubernetes. */
export const restore: Handler = async (session, [named], options) => {
  const [{ readEtcdCluster }, { readConfig }, { openTarget }, operation] = await Promise.all([
    import('../../operations/etcd-cluster/read.ts'),
    import('../../operations/open/context.ts'),
    import('../../operations/target.ts'),
    import('../../operations/restore/restore.ts'),
  ]);
  const which: WhichRestore = {
    ...(typeof named === 'string' ? { file: named } : {}),
    undo: options.undo === true,
    fromMember: options.fromMember === true,
    discardOld: options.discardOld === true,
    destroyed: (options.destroyed ?? []) as readonly string[],
  };
  const open = { ...(await openOptions(session)), lenient: true, ...revertIn(session, options) };
  const isUnpacked = which.file !== undefined && (await unpack(session, open, which.file));
  const set = await readEtcdCluster(open);
  checkRestore(set === null ? 'cluster' : 'etcd', which);
  const confirmed = typeof options.confirm === 'string' ? options.confirm : null;
  if (!session.options.yes || confirmed === null) session.ask('--yes, and --confirm with the cluster’s name');
  const cluster = (set ?? (await readConfig(open)).config).metadata.name;
  checkName(confirmed, cluster);
  const fetched = which.file === undefined ? {} : await localFile(session, open, which.file, confirmed === null);
  if (set === null && which.file !== undefined) await trustMachines(session, open, isUnpacked);
  await using target = await openTarget(open);
  const report = await operation.restore(target, {
    ...which,
    ...fetched,
    ...shownBy(session, target),
    ...consentsOf(session, options),
    confirm: async (_plan, consequence) => {
      if (confirmed === null) await askName(session, cluster, consequence);
      return true;
    },
    skipBackup: options.skipBackup === true,
    onProgress: progressOf(session),
    clusterArguments: clusterArguments(session.options),
    signals: session.interruption,
  });
  return report === null ? 1 : 0;
};

/**
 * Returns the path of a backup on this computer, after downloading it from a backup target if needed. `isAsked` means that the user will be asked to confirm
 * the restore. An unreadable target then causes only a warning, because the user can still decline.
 */
async function localFile(
  session: Session,
  open: TargetOptions,
  named: string,
  isAsked: boolean,
): Promise<Pick<RestoreTargetRequest, 'file' | 'warnings'>> {
  const { backupToRestore } = await import('../../operations/backup/targets.ts');
  const fetching = backupToRestore(open, named, session.interruption.cancel, isAsked ? tellDoubt(session) : undefined);
  const file = await session.during(() => ['the targets of backups'], fetching);
  if (file !== named) session.tell(`restores ${word(file)}`);
  if (named !== 'latest') return { file };
  return { file, warnings: await newerHere(file, identityFileOf(open), clusterArguments(session.options)) };
}

/** Extracts cluster.yaml and the vault from the backup if they are missing. Returns whether the vault was extracted. */
async function unpack(session: Session, open: TargetOptions, file: string): Promise<boolean> {
  if (!existsSync(file)) return false;
  const { unpackBackup } = await import('../../operations/backup/unpack.ts');
  const { files, vault } = await unpackBackup(file, open);
  for (const path of harmlessReport(files).filter((one) => vault === undefined || !one.startsWith(vault.folder)))
    session.tell(`wrote ${path}`);
  if (vault !== undefined) session.tell(vaultLine(vault));
  return vault !== undefined;
}

/**
 * Asks the user to trust the SSH host keys of replacement machines, because the vault has only the keys of the lost machines. `--yes` never answers this
 * question.
 * `isUnpacked` means that the vault was just extracted from the backup. With any other vault, the question is skipped if at least one machine still presents
 * its recorded key.
 */
async function trustMachines(session: Session, open: TargetOptions, isUnpacked: boolean): Promise<void> {
  const { scanCluster } = await import('../../operations/machines/trust.ts');
  const all = { hosts: [], fingerprints: new Map(), replace: [] };
  const { scanned } = await scanCluster(open, all, session.interruption.cancel);
  const having = (key: 'same' | 'changed') =>
    scanned.filter(({ result }) => result.is === 'seen' && result.recorded === key);
  const changed = having('changed');
  if (changed.length === 0 || (!isUnpacked && having('same').some(({ host }) => host !== null))) return;
  if (session.options.yes)
    throw new KeelsonError(
      'host.key-changed',
      `the SSH host keys of ${joinAllWords(changed.map(({ host, place }) => host ?? place))} differ from those in the vault`,
      {
        action: `If the old machines are permanently lost, run ${nextCommand(session.options, 'hosts trust --replace-all')}. Then run the same command again.`,
      },
    );
  const { scan, recorded } = await trustHosts(session, open, all, true);
  session.tell(`${pluralize(recorded.size, 'key')} recorded in ${word(scan.knownHostsFile)}.`);
  for (const { result } of scan.scanned) if (result.is === 'failed') throw result.error;
}
