import { join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import { quote } from '../../model/shell-word.ts';
import type { BackupReport, BackupRequest } from '../../operations/backup/create.ts';
import type { Unpacked } from '../../operations/backup/unpack.ts';
import { document } from '../../operations/reports/document.ts';
import type { Target } from '../../operations/target.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { openOptions, withTarget } from '../open.ts';
import { runAndShow } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { harmlessReport, bytes as size } from '../views/human/text.ts';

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

export const backupCreate: Handler = async (session, _args, { out, force, toTargets }) => {
  if (toTargets === true) return backUpToTargets(session, { out, force });
  const create = async (target: Target): Promise<number> => {
    const request = {
      ...(typeof out === 'string' ? { out } : {}),
      force: force === true,
      onProgress: progressOf(session),
      note: session.tell,
    };
    const report = await session.during(target.waitsFor, target.backUp(request, session.interruption.cancel));
    await session.print(document('Backup', report), () => createdLines(session, report));
    return 0;
  };
  return withTarget(session, create, { software: 'if-readable', leaving: false });
};

/** Makes one of the machines create a backup and send it to the targets of spec.backup. */
function backUpToTargets(session: Session, other: Record<string, unknown>): Promise<number> {
  if (other.out !== undefined || other.force === true)
    throw new KeelsonError('usage', '--to-targets writes no local file, so --out and --force do not apply', {
      action: 'Leave out --out and --force, or leave out --to-targets.',
    });
  const run = async (target: Target): Promise<number> => {
    const { planOf } = await import('../../operations/run/run.ts');
    const planning = target.plan({ kind: 'back-up' }, { signal: session.interruption.cancel });
    const planned = await session.during(target.waitsFor, planning);
    const plan = planOf(planned.report.result);
    await runAndShow(session, target, { command: 'backup', run: planned.run(plan), next: 'backup list' });
    return 0;
  };
  return withTarget(session, run, { leaving: false, lenient: true });
}

export function createdLines({ out, options }: Session, report: BackupReport): string[] {
  const { file, databaseBytes, member, revision, partial } = report;
  return [
    `${file}: ${size(databaseBytes)} of etcd’s data from ${member}, revision ${revision}`,
    ...(partial === true ? [out.yellow('etcd has no quorum: the most recent writes may be missing.')] : []),
    'Only an identity of the vault opens it: keep that in another place than the backup.',
    `next: ${nextCommand(options, `backup verify ${quote(file)}`)}`,
  ];
}

export const backupVerify: Handler = async (session, [file]) => {
  const [{ locateBackups }, { verifyBackup }] = await Promise.all([
    import('../../operations/backup/targets.ts'),
    import('../../operations/backup/verify.ts'),
  ]);
  const { identityFile } = await locateBackups(await openOptions(session));
  const report = await verifyBackup(String(file), identityFile);
  await session.print(document('Backup', report), () => {
    const { file, cluster, createdAt, revision, databaseBytes } = harmlessReport(report);
    return [`${file} is whole: cluster ${cluster}, ${createdAt}, revision ${revision}, ${size(databaseBytes)}`];
  });
  return 0;
};

export const backupOpen: Handler = async (session, [file], { to }) => {
  const { openBackup } = await import('../../operations/backup/open-backup.ts');
  const { identityFileOf } = await import('../../operations/open/identity-file.ts');
  const { unpackBackup } = await import('../../operations/backup/unpack.ts');
  const [folder, identity] = [typeof to === 'string' ? to : '.', identityFileOf(session.options)];
  const opened = await openBackup(String(file), folder, identity);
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
