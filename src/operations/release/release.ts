import type { RunSignals } from '../../engine/types.ts';
import type { Asks } from '../apply.ts';
import type { RunReport } from '../reports/run-report.ts';
import { type Command, runCommand } from '../run/command.ts';
import type { Tells } from '../run/run-and-report.ts';
import type { Target } from '../target.ts';
import type { Handover } from './handover.ts';

export interface ReleaseRequest extends Pick<Asks, 'confirm'>, Tells {
  signals?: RunSignals;
}

export interface ReleaseReport extends RunReport {
  /**
   * What the user needs to run the cluster without keelson; absent if keelson was not managing the cluster. `vault` is the directory to which the vault has
   * moved.
   */
  handover?: Handover & { vault: string | null };
}

/**
 * Hands a cluster back to plain kubeadm, and sets its vault aside. The cluster keeps running. Returns the report of the run, or null if the plan was not
 * confirmed. The same request continues an interrupted release.
 */
export async function release(target: Target, request: ReleaseRequest): Promise<ReleaseReport | null> {
  let handover = undefined as ReleaseReport['handover'];
  const command: Command = {
    name: 'release',
    plan: (asked) => target.plan({ kind: 'release' }, asked),
    isPart: true,
    ran: (planned) => {
      handover = planned.handover && { ...planned.handover, vault: planned.vaultArchive?.() ?? null };
    },
  };
  const run = await runCommand(target, command, request);
  if (run === null) return null;
  const report = handover === undefined ? run : { ...run, handover };
  await request.report?.(report);
  return report;
}
