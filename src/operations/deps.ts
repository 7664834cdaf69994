import { type Policy, standardPolicy } from '../plan/policy.ts';
import { saveBeforeReset } from './backup/before-reset.ts';
import { lastSaved, markSaved, saveBefore } from './backup/before-restore.ts';
import { saveBeforeUpgrade } from './backup/before-upgrade.ts';
import { backupFromMember } from './backup/from-member.ts';
import { restoreIntent } from './backup/restore.ts';
import type { rehearse } from './drill/rehearsal.ts';
import type { Rehearsal } from './drill/report.ts';
import { testAfterRun } from './pod-test/operation.ts';
import { awaitHealthy } from './run/await-healthy.ts';
import { probedRun } from './run/probed-run.ts';
import { withKnownReason } from './run/waited-in-vain.ts';

/**
 * The functions that a simulation replaces, in addition to the engine's ports. The simulation injects faults through `policy`. It keeps backups in memory,
 * because file access takes real time. It leaves out the test writes of `probedRun`, because its own clients write to the cluster during a run.
 */
export interface OperationDeps {
  readonly policy: Policy;
  readonly probedRun: typeof probedRun;
  readonly testAfterRun: typeof testAfterRun;
  readonly awaitHealthy: typeof awaitHealthy;
  readonly withKnownReason: typeof withKnownReason;
  readonly saveBeforeUpgrade: typeof saveBeforeUpgrade;
  readonly saveBeforeReset: typeof saveBeforeReset;
  readonly saveBeforeRestore: typeof saveBefore;
  readonly backupFromMember: typeof backupFromMember;
  readonly lastSaved: typeof lastSaved;
  readonly markSaved: typeof markSaved;
  readonly restoreIntent: typeof restoreIntent;
  readonly rehearse: (...given: Parameters<typeof rehearse>) => Promise<Rehearsal | null>;
}

export const standardDeps: OperationDeps = {
  policy: standardPolicy,
  probedRun,
  testAfterRun,
  awaitHealthy,
  withKnownReason,
  saveBeforeUpgrade,
  saveBeforeReset,
  saveBeforeRestore: saveBefore,
  backupFromMember,
  lastSaved,
  markSaved,
  restoreIntent,
  rehearse: async (...given) => (await import('./drill/rehearsal.ts')).rehearse(...given),
};
