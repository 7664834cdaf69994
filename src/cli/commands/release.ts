import type { ReleaseReport } from '../../operations/release/release.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import { releaseLines } from '../views/human/release.ts';
import { showDryRun } from './plan.ts';

export const release: Handler = async (session, _arguments, options) =>
  withTarget(session, async (target) => {
    const tells = shownBy(session, { waitsFor: target.waitsFor, diff: options.diff });
    const { out: style, columns, interruption: signals } = session;
    if (options.dryRun === true) {
      const { previewCommand } = await import('../../operations/run/command.ts');
      const report = await previewCommand(target, { kind: 'release' }, { ...tells, signal: signals.cancel });
      return showDryRun(session, report, options.diff === true);
    }
    const operations = await import('../../operations/release/release.ts');
    const report = await operations.release(target, {
      ...tells,
      report: (run: ReleaseReport) => session.print(document('Run', run), () => releaseLines(run, style, columns)),
      confirm: () => session.confirm(`Hand ${target.name} back to kubeadm? keelson then no longer manages it.`),
      signals,
    });
    return report === null ? 1 : 0;
  });
