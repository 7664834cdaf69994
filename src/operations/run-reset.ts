import type { Plan } from '../plan/types.ts';
import type { RunReport } from './reports/run-report.ts';
import { type Command, runCommand } from './run/command.ts';
import type { RunRequest } from './run/run.ts';
import type { Tells } from './run/run-and-report.ts';
import type { Target } from './target.ts';

export interface ResetTargetRequest extends Tells {
  /** The machines to reset, which must already have left the cluster. By default the whole cluster is reset. */
  hosts?: readonly string[];
  /** Machines that the reset does not change. */
  except?: readonly string[];
  /** Whether to delete the cluster without saving a backup beside its configuration file first. */
  skipBackup?: boolean;
  /** Asks whether to run this plan, which removes software and data permanently. */
  confirm: (plan: Plan) => Promise<boolean>;
  signals?: RunRequest['signals'];
}

/** Removes what keelson has created: plans, asks for confirmation, and runs the plan. Returns the report of the run; null when the plan was not confirmed. */
export function reset(target: Target, request: ResetTargetRequest): Promise<RunReport | null> {
  const { hosts = [], except = [] } = request;
  const command: Command = {
    name: 'reset',
    plan: (asked) => target.plan({ kind: 'reset', hosts, except }, asked),
    saves: { purpose: 'for keelson restore', needless: 'the cluster is half made or half deleted' },
    idle: ({ report }) => request.plan?.(report),
  };
  return runCommand(target, command, request);
}
