import { KeelsonError } from '../../model/errors.ts';
import { word } from '../../model/shell-word.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions, withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { loginOf } from '../unmanaged.ts';
import { adoptedLines, proposalLines, shortPath } from '../views/human/adoption.ts';

export const adopt: Handler = async (session, [named], options) => {
  const hosts = named as readonly string[];
  const ends = ['finish', 'undo'].filter((flag) => options[flag] === true);
  const begins = hosts.length > 0 || ['name', 'sshKey', 'jump'].some((flag) => options[flag] !== undefined);
  if (ends.length + Number(begins) !== 1 || (begins && hosts.length === 0))
    throw new KeelsonError('usage', 'keelson adopt takes either a machine, or --finish, or --undo', {
      action: 'Begin with a control plane: keelson adopt admin@10.0.0.11.',
    });
  if (!begins) return ends[0] === 'finish' ? finish(session) : undo(session);
  const operations = await import('../../operations/unmanaged/adopt.ts');
  const report = await operations.adopt(await openOptions(session, ''), loginOf(session, hosts, options), {
    ...(typeof options.name === 'string' && { name: options.name }),
    note: session.tell,
    confirm: (proposal) => {
      session.tell(proposalLines(proposal, session.err, session.columns).join('\n'));
      return session.confirm('Write these files? No machine is changed.');
    },
    signal: session.interruption.cancel,
  });
  if (report === null) return 1;
  await session.print(document('Adoption', report), () => adoptedLines(report, session.out, session.columns));
  return 0;
};

function finish(session: Session): Promise<number> {
  return withTarget(session, async (target) => {
    const { finishAdoption } = await import('../../operations/unmanaged/end-adoption.ts');
    const report = await finishAdoption(target, {
      ...shownBy(session, target),
      file: session.options.file,
      confirm: () => session.confirm(`Let keelson manage ${target.name}? Nothing restarts.`),
      signals: session.interruption,
    });
    return report === null ? 1 : 0;
  });
}

async function undo(session: Session): Promise<number> {
  const { undoAdoption } = await import('../../operations/unmanaged/end-adoption.ts');
  const removed = await undoAdoption(await openOptions(session, ''), (paths) => {
    session.tell(['The adoption has written:', ...paths.map((path) => `  ${word(shortPath(path))}`)].join('\n'));
    return session.confirm('Remove them, with your edits and the backup?');
  });
  if (removed === null) return 1;
  await session.print(document('AdoptionUndone', { removed }), () => [
    'The adoption is undone. No machine was changed.',
  ]);
  return 0;
}
