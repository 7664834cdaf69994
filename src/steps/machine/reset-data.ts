import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { BEFORE_RESTORE, LET_GO, putAside } from '../../ports/commands/etcd/restore.ts';
import { clearData } from '../../ports/commands/reset/reset.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { formerCluster, keptOn } from '../../state/etcd/set-aside-data.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import type { ResetScope } from './reset-problem.ts';

// After a restore, a leaving machine may have the only copy of what was written since the backup. That data stays on its disk, and is removed only with the
// whole cluster.

/** Removes the member's data, but keeps data from before a restore, unless the whole cluster is reset. */
export async function removeMemberData(ctx: StepContext, view: View, on: HostId, scope: ResetScope): Promise<void> {
  const { dataDir } = view.desired.config.spec.etcd;
  const moves = isNewer(view, on, scope);
  if (moves) await runOrThrow(ctx, putAside(dataDir, LET_GO));
  await runOrThrow(ctx, clearData(dataDir, moves || keeps(view, on, scope) ? 'keep' : 'remove'));
}

/** Returns the lines of the plan that say what a reset does with the etcd member's data. */
export function dataLines(view: View, on: HostId, scope: ResetScope): readonly string[] {
  const { dataDir } = view.desired.config.spec.etcd;
  const stays = 'which stays until you remove it: it may have writes that are newer than the backup';
  if (isNewer(view, on, scope))
    return [`move etcd’s data, which is from before a restore, to ${dataDir}/${BEFORE_RESTORE}${LET_GO}, ${stays}`];
  if (keeps(view, on, scope))
    return [
      `remove the member’s data in ${dataDir}, except the data that a restore has kept in ${BEFORE_RESTORE}…, ${stays}`,
    ];
  return [
    `remove ${dataDir}: all data of the member; the directory stays if it is a mount point or holds anything else`,
  ];
}

function isNewer(view: View, on: HostId, scope: ResetScope): boolean {
  return scope !== 'cluster' && holdsData(view, on) && formerCluster(view, on) !== null;
}

function keeps(view: View, on: HostId, scope: ResetScope): boolean {
  return scope !== 'cluster' && keptOn(view, on).length > 0;
}
