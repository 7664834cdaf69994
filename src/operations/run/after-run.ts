import { lastRehearsal } from '../../checks/status/drill.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Intent } from '../../plan/types.ts';
import { versionToRehearse } from '../../plan/workflows/prepare.ts';
import { unscheduledBackups } from '../../state/software/backup-obstacle.ts';
import { backupSchedule } from '../../steps/backup/backup-schedule.ts';
import type { OperationDeps } from '../deps.ts';
import { failureIn } from '../drill/report.ts';
import { isAfterTheft } from '../findings/before-run.ts';
import { mustBeHeldOnce } from '../findings/virtual-ip-unique.ts';
import type { Context } from '../open/context.ts';
import type { RunReport } from '../reports/run-report.ts';
import { nodesChangedBy, safeguards } from '../safeguards.ts';
import type { Planned } from '../target.ts';
import { shareVault } from '../vault/share.ts';

/** Returns the tests that follow a command's last run. `isWhole` says whether the runs have reached all machines. */
export function testsAfterRun(
  context: Context,
  deps: OperationDeps,
  { view, intent, isWhole }: { view: View; intent: Intent; isWhole: () => boolean },
): Pick<Planned, 'verify' | 'testPods' | 'awaitHealthy' | 'rehearse'> {
  const isApply = intent.kind === 'apply';
  const changesIn = (report: RunReport) =>
    [...(report.earlier ?? []), report].flatMap(({ steps }) => steps).filter(({ state }) => state === 'changed');
  // A revocation runs alone only in a cluster that is known to be broken.
  const isNeeded = (report: RunReport): boolean =>
    isApply || (intent.kind !== 'revoke' && changesIn(report).some(safeguards.podTest));
  return {
    rehearse: async (note, signal) => {
      const version = intent.kind === 'prepare' ? versionToRehearse(view) : null;
      const rehearsal = version === null ? null : await deps.rehearse(context, view, version, { note, signal });
      // A rehearsal that could not take place leaves an earlier failure in force.
      if (rehearsal?.drill === undefined) return rehearsal;
      const { at, passed, unread } = rehearsal.drill;
      const record = { at, version: rehearsal.version, ...(!passed && { failure: failureIn(unread) }) };
      if (passed && lastRehearsal(view) === undefined) return rehearsal;
      await context.ports.vault.recordRehearsal(record);
      await shareVault(context, 'prepare', note);
      return rehearsal;
    },
    verify: async (signal) => {
      if (isApply) await mustBeHeldOnce(view, context.ports, signal);
    },
    testPods: async (report, note, signal) => {
      const changed = isNeeded(report) ? nodesChangedBy(changesIn(report), view) : [];
      if (changed.length === 0) return;
      await deps.testAfterRun(context, { changed, note }, signal).catch((error: unknown) => {
        // The other stolen keys must be replaced, even if pods fail.
        if (!isAfterTheft(intent) || !(error instanceof KeelsonError)) throw error;
        note(`The pod test has not passed: ${error.message}. Run keelson test.`);
      });
    },
    awaitHealthy: async (report, note, signal) => {
      const scheduled = changesIn(report).flatMap(({ kind, on }) => (kind === backupSchedule.kind ? [on] : []));
      for (const { host, message, action } of isApply ? unscheduledBackups(view) : [])
        if (!scheduled.some((on) => on === host)) note(`Backups are not scheduled: ${message}. ${action}`);
      const isIdle = report.outcome === 'nothing-to-do' && (report.earlier ?? []).length === 0;
      return isNeeded(report) && isWhole() ? deps.awaitHealthy(context, note, signal, isIdle ? view : undefined) : [];
    },
  };
}
