import type { RunReport } from '../reports/run-report.ts';
import { type Command, type CommandRequest, runCommand } from '../run/command.ts';
import type { Target } from '../target.ts';

/** Makes one of the machines create a backup, and send it to the targets of spec.backup. Asks nothing. */
export function backUpToTargets(target: Target, request: Omit<CommandRequest, 'confirm'>): Promise<RunReport | null> {
  const command: Command = {
    name: 'backup',
    plan: ({ signal }) => target.plan({ kind: 'back-up' }, { signal }),
    next: 'backup list',
  };
  return runCommand(target, command, { ...request, plan: () => {}, confirm: async () => true });
}
