import type { Rehearsal } from '../../operations/drill/report.ts';
import type { Handler } from '../define.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import { rehearsalLines } from '../views/human/drill.ts';
import { showDryRun } from './plan.ts';

export const prepare: Handler = async (session, _arguments, options) =>
  withTarget(session, async (target) => {
    const operations = await import('../../operations/prepare.ts');
    const tells = shownBy(session, target);
    const signals = session.interruption;
    if (options.dryRun === true)
      return showDryRun(session, await operations.previewPrepare(target, { ...tells, signal: signals.cancel }));
    const confirm = () => session.confirm(`Prepare the machines of ${target.name}?`);
    const rehearsed = (rehearsal: Rehearsal): void => {
      const view = { style: session.err, verbose: session.options.verbose };
      session.tell(rehearsalLines(rehearsal, view).join('\n'));
    };
    const skipRehearsal = options.skipRehearsal === true;
    const report = await operations.prepare(target, { ...tells, confirm, signals, skipRehearsal, rehearsed });
    if (report?.rehearsal?.drill?.passed === false) return 3;
    if (report?.outcome === 'done')
      session.tell('Nothing was restarted. Any keelson apply with this cluster.yaml begins the upgrade.');
    return report === null ? 1 : 0;
  });
