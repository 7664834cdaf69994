import type { RunSignals } from '../engine/types.ts';
import type { Asks } from './apply.ts';
import type { Rehearsal } from './drill/report.ts';
import type { PlanReport } from './reports/plan-report.ts';
import type { RunReport } from './reports/run-report.ts';
import { type Command, type Previewing, previewCommand, runCommand } from './run/command.ts';
import type { Tells } from './run/run-and-report.ts';
import type { Target } from './target.ts';

export interface PrepareRequest extends Pick<Asks, 'confirm'>, Tells {
  signals?: RunSignals;
  skipRehearsal?: boolean;
  /** Receives the result of the rehearsal, also if the command rejects afterwards. */
  rehearsed?: (rehearsal: Rehearsal) => void;
}

/**
 * Brings the binaries and images of the version in cluster.yaml to the cluster's machines, and restarts nothing. Then rehearses the upgrade on a copy of
 * the data. Returns the report of the run, with the `rehearsal` even if that has failed; null if the plan was not confirmed. Rejects at the end if a machine
 * was left out.
 */
export function prepare(target: Target, request: PrepareRequest): Promise<RunReport | null> {
  const command: Command = {
    name: 'prepare',
    plan: (asked) => target.plan({ kind: 'prepare' }, asked),
    needsAll: true,
    next: 'plan',
    // A plan without steps is still shown if it has warnings, because they list problems that would block the upgrade.
    idle: ({ report }) => {
      if (report.result.warnings.length > 0) request.plan?.(report);
    },
    last: async (report, { rehearse }, signal) => {
      const rehearsal = request.skipRehearsal === true ? null : await rehearse?.(request.note ?? (() => {}), signal);
      if (!rehearsal) return report;
      request.rehearsed?.(rehearsal);
      return { ...report, rehearsal };
    },
  };
  return runCommand(target, command, request);
}

/** Returns the plan that `prepare` would run. Changes nothing. `unfit` lists the findings that would make `prepare` refuse it. */
export function previewPrepare(target: Target, request: Previewing = {}): Promise<PlanReport> {
  return previewCommand(target, { kind: 'prepare' }, request);
}
