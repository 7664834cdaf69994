import type { RunSignals } from '../../engine/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import type { Plan } from '../../plan/types.ts';
import type { ApplyRequest } from '../apply.ts';
import type { BackupRequest } from '../backup/create.ts';
import type { Tells } from '../run/run-and-report.ts';
import type { Target } from '../target.ts';

/** Selects the work of a restore. Exactly one of `file`, `undo`, `fromMember` and `discardOld` must be given. */
export interface WhichRestore {
  /** The path of a backup. `backupToRestore` fetches one from the targets. */
  file?: string;
  /** Whether to return to the data from before the last restore. */
  undo?: boolean;
  /** Whether to restore an etcd without a quorum from the member with the most recent Raft log. */
  fromMember?: boolean;
  /** Whether to delete the data that earlier restores have moved aside. */
  discardOld?: boolean;
  /** Machines that do not answer, and that are permanently lost. */
  destroyed?: readonly string[];
}

/** `consent`, `name`, `remove` and `allowDowntime` accept the risks of the `apply` that follows the restore. */
export interface RestoreTargetRequest
  extends WhichRestore,
    Tells,
    Pick<ApplyRequest, 'consent' | 'name' | 'remove' | 'allowDowntime'>,
    Pick<BackupRequest, 'onProgress'> {
  /** Asks whether to run this plan. `consequence` is a sentence that says what is at stake. */
  confirm: (plan: Plan, consequence: string) => Promise<boolean>;
  /** Whether to leave out the backup of the data that the restore replaces. */
  skipBackup?: boolean;
  /** Warnings about the choice of the backup. They are shown before those of the plan. */
  warnings?: readonly Finding[];
  /** The arguments that select this cluster, such as `-f` and its path. The commands that errors suggest end with them. */
  clusterArguments?: readonly string[];
  signals?: RunSignals;
}

/** Throws a usage error unless the request selects exactly one action, such as `file` or `undo`. An `EtcdCluster` also rejects `discardOld` and `destroyed`. */
export function checkRestore(kind: Target['kind'], which: WhichRestore): void {
  const { file, undo, fromMember, discardOld, destroyed = [] } = which;
  if (kind === 'etcd' && (discardOld === true || destroyed.length > 0))
    throw new KeelsonError(
      'usage',
      '--discard-old and --destroyed do not apply to an EtcdCluster: it runs as pods, has no machines of its own, and keeps no old data after a restore',
      {
        action: 'Leave out --discard-old and --destroyed.',
      },
    );
  const ways = [file !== undefined, undo, ...(kind === 'cluster' ? [fromMember, discardOld] : [])];
  const asked = ways.filter(Boolean).length;
  if (asked === 1) return;
  const choices = kind === 'cluster' ? 'latest, --from-member, --undo or --discard-old' : 'latest or --undo';
  throw new KeelsonError('usage', asked === 0 ? 'no backup is named' : 'more than one thing is asked for', {
    action: `Give a backup, ${choices}, and only one of them.`,
  });
}
