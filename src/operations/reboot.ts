import type { RunSignals } from '../engine/types.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Asks } from './apply.ts';
import { isChosen, type MachineChoice } from './machines/machine-choice.ts';
import type { PlanReport } from './reports/plan-report.ts';
import type { RunReport } from './reports/run-report.ts';
import { type Command, type Previewing, previewCommand, runCommand } from './run/command.ts';
import { agreement, type Named } from './run/consents.ts';
import type { Tells } from './run/run-and-report.ts';
import type { Target, Wanted } from './target.ts';

/** Selects the machines to reboot. By default these are the machines whose operating system reports that a reboot is required. `only` and `except` narrow the selection. */
export interface WhichMachines extends MachineChoice {
  /** The machines to reboot, even if their operating system does not require it. */
  hosts?: readonly string[];
  all?: boolean;
}

export interface RebootRequest
  extends WhichMachines,
    Pick<Asks, 'confirm' | 'consent'>,
    Pick<Named, 'allowDowntime' | 'invocation'>,
    Tells {
  signals?: RunSignals;
}

/**
 * Reboots machines one at a time, each only when the cluster can tolerate its absence. Returns the report of the run, or null if the plan was not confirmed.
 * Repeating an interrupted request reboots no machine twice. If the plan becomes stale before it runs, plans and asks for confirmation again.
 */
export function reboot(target: Target, request: RebootRequest): Promise<RunReport | null> {
  const { hosts = [], only = [] } = request;
  const command: Command = {
    name: 'reboot',
    plan: async (asked) => {
      const planned = await target.plan(wantedBy(request), asked);
      // An unreachable worker matters only if it may need the reboot.
      const leftOut = () => planned.leftOut().filter(({ host = '' }) => hosts.length === 0 || hosts.includes(host));
      return { ...planned, leftOut };
    },
    needsAll: true,
    next: 'status',
    agree: agreement(['reboot', ...(request.all === true ? ['--all'] : hosts)], request),
    idle: () => {
      if (request.all === true || hosts.length > 0) return;
      request.note?.(
        only.length > 0
          ? 'None of the chosen machines asks for a reboot. To reboot them anyway, add --all.'
          : 'No machine asks for a reboot. To reboot machines anyway, name them, or add --all.',
      );
    },
  };
  return runCommand(target, command, request);
}

/** Returns the plan that `reboot` would run. Changes nothing. `unfit` lists the findings that would make `reboot` refuse it. */
export async function previewReboot(target: Target, request: WhichMachines & Previewing): Promise<PlanReport> {
  return previewCommand(target, wantedBy(request), request);
}

function wantedBy({ hosts = [], all = false, only = [], except = [] }: WhichMachines): Wanted {
  if (all && hosts.length > 0)
    throw new KeelsonError('usage', '--all cannot be combined with machine names', {
      action: 'Give either machine names or --all.',
    });
  const choice = { only, except };
  return {
    kind: 'reboot',
    which: all ? 'all' : hosts.length > 0 ? 'named' : 'asked',
    hosts,
    ...(isChosen(choice) ? { choice } : {}),
  };
}
