import { Secret } from '../../model/secret.ts';
import { pathWord } from '../../model/shell-word.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { openOptions } from '../open.ts';
import type { Session } from '../session.ts';
import { table } from '../views/human/table.ts';
import { bytes, escapeControls, moment } from '../views/human/text.ts';

const BECAUSE = {
  'other-cluster': 'it belongs to another cluster with this name',
  future: 'its date is in the future',
} as const;

export const backupList: Handler = async (session) => {
  const { listBackups } = await import('../../operations/backup/targets.ts');
  const listing = listBackups(await openOptions(session), session.interruption.cancel);
  const report = await session.during(() => ['the targets'], listing);
  await session.print(document('BackupList', report), () => [
    ...(report.backups.length === 0
      ? ['no backups']
      : table(
          [
            { head: 'BACKUP', cell: (b) => b.name },
            { head: 'MADE', cell: (b) => moment(b.at) },
            { head: 'SIZE', cell: (b) => bytes(b.sizeBytes), align: 'right' },
            { head: 'ON', cell: (b) => b.targets.join(', ') },
          ],
          report.backups,
          session.out,
          session.columns,
        )),
    ...(report.odd === undefined
      ? []
      : [
          '',
          ...table(
            [
              { head: 'NEVER THE LATEST', cell: (b) => b.name },
              { head: 'BECAUSE', cell: (b) => BECAUSE[b.because] },
              { head: 'SIZE', cell: (b) => bytes(b.sizeBytes), align: 'right' },
              { head: 'ON', cell: (b) => b.targets.join(', ') },
            ],
            report.odd,
            session.out,
            session.columns,
          ),
        ]),
  ]);
  for (const { target, why, action } of report.unseen) {
    session.tell(`${session.err.yellow('!')} ${target} cannot be seen from here: ${escapeControls(why)}`);
    if (action !== undefined) session.tell(`  ${action}`);
  }
  return report.unseen.length > 0 && report.backups.length === 0 ? 1 : 0;
};

/** Returns a function that prints a warning. The warning says that a newer backup may exist on a target that keelson cannot read. */
export function tellDoubt(session: Session): (doubt: string) => void {
  return (doubt) => session.tell(`${session.err.yellow('!')} ${escapeControls(doubt)}`);
}

export const backupFetch: Handler = async (session, [name], { out, force }) => {
  const { fetchBackup } = await import('../../operations/backup/targets.ts');
  const request = {
    name: typeof name === 'string' ? name : 'latest',
    force: force === true,
    onDoubt: tellDoubt(session),
    ...(typeof out === 'string' ? { out } : {}),
  };
  const fetching = fetchBackup(await openOptions(session), request, session.interruption.cancel);
  const report = await session.during(() => ['the targets'], fetching);
  await session.print(document('Backup', report), () => [
    report.file,
    `next: ${nextCommand(session.options, `backup verify ${pathWord(report.file)}`)}`,
  ]);
  return 0;
};

export const backupAccess: Handler = async (session, _args, { replace }) => {
  const { giveAccess, isTemporaryKey, temporaryKey } = await import('../../operations/backup/access.ts');
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token } = session.io.env;
  const instead = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment';
  const report = await giveAccess(await openOptions(session), {
    replace: replace === true,
    ask: async (target) => {
      // A person's shell often has that person's own key, which no machine must get.
      if (!session.io.interactive && id && secret) {
        if (token) throw temporaryKey(target, id);
        session.tell(`taking the access key for ${target} from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`);
        return { id, secret: new Secret(secret) };
      }
      const question = `Access key id for ${target} (empty: ${replace === true ? 'as before' : 'later'})`;
      const given = (await session.askText(question, instead)).trim();
      if (given === '') return null;
      return { id: given, secret: await session.askSecret(`Secret access key for ${target}`, instead) };
    },
  });
  await session.print(document('BackupAccess', report), () =>
    report.targets.flatMap(({ target, kind, publicKey, accessKeyId }) => {
      if (publicKey !== undefined)
        return [`${target}: add this line to ~/.ssh/authorized_keys of that user`, `restrict ${publicKey}`];
      if (kind === 'folder') return [`${target}: needs nothing, but must be mounted on the machines of etcd`];
      if (kind === 'ssh') return [`${target}: the next keelson apply makes its key`];
      if (accessKeyId === undefined) return [`${target}: the vault has no credentials`];
      const useless = isTemporaryKey(accessKeyId) ? ', which is temporary and cannot work: use --replace' : '';
      return [`${target}: the vault has the access key ${accessKeyId}${useless}`];
    }),
  );
  if (report.targets.length === 0) session.tell('spec.backup.to has no targets, so there is no access to give.');
  if (replace === true && report.targets.some(({ publicKey }) => publicKey !== undefined))
    session.tell(
      'The SSH key is new. Add its line, run keelson apply, and then take the old line out of authorized_keys.',
    );
  if (report.targets.some(({ kind }) => kind !== 'folder'))
    session.tell(`next: ${nextCommand(session.options, 'apply')}`);
  return 0;
};
