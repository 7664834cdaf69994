import { planDocument } from '../../operations/reports/plan-document.ts';
import type { Handler } from '../define.ts';
import { choiceIn } from '../machine-choice.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import { planLines } from '../views/human/plan.ts';
import { exitOf } from './plan.ts';

export const reboot: Handler = async (session, [named], options) =>
  withTarget(
    session,
    async (target) => {
      const operations = await import('../../operations/reboot.ts');
      const tells = shownBy(session, target);
      const which = { hosts: named as readonly string[], all: options.all === true, ...choiceIn(options) };
      if (options.dryRun === true) {
        const { cancel } = session.interruption;
        const report = await operations.previewReboot(target, { ...which, reading: tells.reading, signal: cancel });
        const { out: style, columns } = session;
        await session.print(planDocument(report), () =>
          planLines(report, { style, columns, diff: false, verbose: session.options.verbose }),
        );
        const refusals = report.result.ok ? report.unfit : report.result.refusals;
        return refusals.length === 0 ? 0 : exitOf(refusals);
      }
      const report = await operations.reboot(target, {
        ...tells,
        ...which,
        confirm: ({ steps }) => {
          const machines = new Set(steps.filter(({ risk }) => risk !== 'safe').map(({ on }) => on)).size;
          return session.confirm(
            `Reboot ${machines === 1 ? 'this machine' : `these ${machines} machines`} of ${target.name}?`,
          );
        },
        signals: session.interruption,
      });
      return report === null ? 1 : 0;
    },
    { lenient: true },
  );
