import { join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import { pathWord } from '../../model/shell-word.ts';
import type { BackupReport, BackupRequest } from '../../operations/backup/create.ts';
import type { Unpacked } from '../../operations/backup/unpack.ts';
import { document } from '../../operations/reports/document.ts';
import type { Target } from '../../operations/target.ts';
import type { Handler } from '../define.ts';
import { DEFAULT_FILE, nextCommand } from '../next-command.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { loginOf } from '../unmanaged.ts';
import { harmlessReport, joinAllWords, pluralize, bytes as size } from '../views/human/text.ts';

const TELL_MS = 10_000;

/** Returns a function that reports every ten seconds how much of the etcd snapshot has been downloaded. */
export function progressOf(session: Session): NonNullable<BackupRequest['onProgress']> {
  let told = session.io.monotonicMs();
  return ({ member, bytes, ofBytes }) => {
    const now = session.io.monotonicMs();
    if (now < told + TELL_MS) return;
    told = now;
    session.tell(`${size(bytes)} of ${size(ofBytes)} from ${member}`);
  };
}

export const backupCreate: Handler = async (session, _args, options) => {
  const { out, force, toTargets } = options;
  const hosts = (options.host ?? []) as readonly string[];
  refuseMixed(session, hosts.length > 0, options);
  if (hosts.length > 0) return backUpHosts(session, hosts, options);
  if (toTargets === true) return backUpToTargets(session, { out, force });
  const create = async (target: Target): Promise<number> => {
    const request = {
      ...(typeof out === 'string' ? { out } : {}),
      force: force === true,
      onProgress: progressOf(session),
      note: session.tell,
    };
    const report = await session.during(target.waitsFor, target.backUp(request, session.interruption.cancel));
    await session.print(document('Backup', report), () => createdLines(session, report, target.kind));
    return 0;
  };
  return withTarget(session, create, { software: 'if-readable', leaving: false });
};

/** With --host, refuses the flags that need a cluster.yaml, such as --vault. Without --host, refuses --ssh-key and --jump. */
function refuseMixed({ options }: Session, hasHost: boolean, own: Readonly<Record<string, unknown>>): void {
  const { file, isUsualFile, vault, kubeconfig, context } = options;
  const named = file !== DEFAULT_FILE && isUsualFile !== true;
  const flags = hasHost
    ? { 'to-targets': own.toTargets, file: named, vault, kubeconfig, context }
    : { 'ssh-key': own.sshKey, jump: own.jump };
  const [flag] = Object.entries(flags).find(([, value]) => value !== undefined && value !== false) ?? [];
  if (flag === undefined) return;
  const why = hasHost ? 'does not apply with --host, which uses no cluster.yaml' : 'applies only with --host';
  throw new KeelsonError('usage', `--${flag} ${why}`, {
    action: `Leave out --${flag}, or ${hasHost ? 'leave out --host' : 'name a control plane with --host'}.`,
  });
}

/** Backs up a cluster that has no cluster.yaml. */
async function backUpHosts(
  session: Session,
  hosts: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<number> {
  const [{ openReach }, { backUpForeign }, { identityFileOf }] = await Promise.all([
    import('../../operations/unmanaged/reach.ts'),
    import('../../operations/unmanaged/backup.ts'),
    import('../../operations/open/identity-file.ts'),
  ]);
  await using reach = await openReach(loginOf(session, hosts, options));
  const request = {
    ...(typeof options.out === 'string' && { out: options.out }),
    force: options.force === true,
    identityFile: identityFileOf(session.options),
    onProgress: progressOf(session),
    note: session.tell,
  };
  const report = await session.during(reach.asked, backUpForeign(reach, request, session.interruption.cancel));
  const { file, databaseBytes, member, revision, identityFile } = report;
  await session.print(document('Backup', report), () => [
    `${file}: ${size(databaseBytes)} of etcd’s data from ${member}, revision ${revision}, verified`,
    ...keyLines(session, report),
    `Only ${identityFile} opens it: keep a copy of that, in another place than the backup.`,
    `To restore it, follow RESTORE.txt from: ${nextCommand(session.options, `backup open ${pathWord(file)} --to restore`)}`,
  ]);
  return 0;
}

/** Returns the lines that say what a backup made with `--host` contains and lacks. */
function keyLines({ out }: Session, report: Pick<BackupReport, 'machines' | 'gaps' | 'partial'>): string[] {
  const { machines, gaps = [], partial } = harmlessReport(report);
  if (machines === undefined) return [];
  return [
    `It holds the cluster’s private keys, with the files of ${joinAllWords(machines.map(({ name }) => name))}.`,
    ...(partial === true ? [out.yellow('etcd had no quorum: the most recent writes may be missing.')] : []),
    ...gaps.map(({ message }) => `${out.yellow('!')} It lacks ${message}`),
  ];
}

/** Makes one of the machines create a backup and send it to the targets of spec.backup. */
function backUpToTargets(session: Session, other: Record<string, unknown>): Promise<number> {
  if (other.out !== undefined || other.force === true)
    throw new KeelsonError('usage', '--to-targets writes no local file, so --out and --force do not apply', {
      action: 'Leave out --out and --force, or leave out --to-targets.',
    });
  const run = async (target: Target): Promise<number> => {
    const { backUpToTargets } = await import('../../operations/backup/to-targets.ts');
    await backUpToTargets(target, { ...shownBy(session, target), signals: session.interruption });
    return 0;
  };
  return withTarget(session, run, { leaving: false, lenient: true });
}

export function createdLines({ out, options }: Session, report: BackupReport, kind: Target['kind']): string[] {
  const { file, databaseBytes, member, revision, partial } = report;
  const keep = kind === 'etcd' ? 'send one to the targets' : 'make the machines keep one, also without targets';
  return [
    `${file}: ${size(databaseBytes)} of etcd’s data from ${member}, revision ${revision}`,
    ...(partial === true ? [out.yellow('etcd has no quorum: the most recent writes may be missing.')] : []),
    'Only an identity of the vault opens it: keep that in another place than the backup.',
    `To restore this file: ${nextCommand(options, `restore ${pathWord(file)}`)}`,
    'backup list and restore latest see only the backups on the machines and targets.',
    `To ${keep}: ${nextCommand(options, 'backup create --to-targets')}`,
    `next: ${nextCommand(options, `backup verify ${pathWord(file)}`)}`,
  ];
}

export const backupVerify: Handler = async (session, [file]) => {
  const [{ identityFileOf }, { verifyBackup }] = await Promise.all([
    import('../../operations/open/identity-file.ts'),
    import('../../operations/backup/verify.ts'),
  ]);
  const report = await verifyBackup(String(file), identityFileOf(session.options));
  await session.print(document('Backup', report), () => {
    const { file, cluster, createdAt, revision, databaseBytes } = harmlessReport(report);
    return [
      `${file} is whole: cluster ${cluster}, ${createdAt}, revision ${revision}, ${size(databaseBytes)}`,
      ...keyLines(session, report),
    ];
  });
  return 0;
};

export const backupOpen: Handler = async (session, [file], { to }) => {
  const { openBackup } = await import('../../operations/backup/open-backup.ts');
  const { identityFileOf } = await import('../../operations/open/identity-file.ts');
  const { unpackBackup } = await import('../../operations/backup/unpack.ts');
  const [folder, identity] = [typeof to === 'string' ? to : '.', identityFileOf(session.options)];
  const opened = await openBackup(String(file), folder, identity);
  const instructions = join(folder, 'RESTORE.txt');
  if (opened.includes(instructions) && opened.includes(join(folder, 'etcd.db'))) {
    await session.print(document('BackupFiles', { files: opened }), () => [
      `wrote ${pluralize(opened.length, 'file')} to ${folder}. They hold the cluster’s private keys and Secrets: delete them afterwards.`,
      `next: read ${instructions}`,
    ]);
    return 0;
  }
  const { vault } = session.options;
  const unpacked = await unpackBackup(String(file), {
    file: join(folder, 'cluster.yaml'),
    identity,
    ...(vault === undefined ? {} : { vault }),
  });
  const files = [...opened, ...unpacked.files];
  if (unpacked.vault !== undefined) session.tell(vaultLine(unpacked.vault));
  await session.print(document('BackupFiles', { files }), () => harmlessReport(files).map((path) => `wrote ${path}`));
  return 0;
};

export function vaultLine({ folder, createdAt }: NonNullable<Unpacked['vault']>): string {
  return `${folder} is the vault of ${createdAt}, from the backup. If keys were stolen since then, this vault brings the stolen keys back: run keelson rotate all --stolen after the restore.`;
}
