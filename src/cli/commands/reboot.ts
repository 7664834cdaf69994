import { consentsOf } from '../consents.ts';
import type { Handler } from '../define.ts';
import { choiceIn } from '../machine-choice.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import { showDryRun } from './plan.ts';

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
        return showDryRun(session, report);
      }
      const report = await operations.reboot(target, {
        ...tells,
        ...which,
        ...consentsOf(session, options),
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
