import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { plainText } from '../../model/text.ts';
import { BEFORE_RESTORE, LET_GO, putAside } from '../../ports/commands/etcd/restore.ts';
import { clearData, encryptAside } from '../../ports/commands/reset/reset.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { formerCluster, keptOn } from '../../state/etcd/set-aside-data.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import type { ResetScope } from './reset-problem.ts';

// After a restore, a leaving machine may have the only copy of what was written since the backup. That data stays on its disk. It holds Secrets, so
// it is encrypted wherever backups have brought age.

/** Removes the member's data, but keeps data from before a restore, unless the whole cluster is reset. */
export async function removeMemberData(ctx: StepContext, view: View, on: HostId, scope: ResetScope): Promise<void> {
  const { dataDir } = view.desired.config.spec.etcd;
  const moves = isNewer(view, on, scope);
  if (moves) await runOrThrow(ctx, putAside(dataDir, LET_GO));
  await runOrThrow(ctx, clearData(dataDir, moves || keeps(view, on, scope) ? 'keep' : 'remove'));
  if ((moves || keeps(view, on, scope)) && recipientsOf(view).length > 0) await encryptKept(ctx, view);
}

const ARCHIVES = '/var/backups';

/** The data stays as it is if it cannot be encrypted, because that must not keep a machine from leaving. */
async function encryptKept(ctx: StepContext, view: View): Promise<void> {
  const { config, cluster } = view.desired;
  const { dataDir } = config.spec.etcd;
  const time = ctx.clock.now().toISOString().slice(0, 19).replace(/\D/g, '');
  const archive = `${ARCHIVES}/${cluster.name}-etcd-${time}.tar.age`;
  const { exitCode, stdout, stderr } = await ctx.host.run(
    encryptAside(dataDir, archive, recipientsOf(view)),
    ctx.signal,
  );
  if (exitCode !== 0)
    ctx.note(
      `left unencrypted, with its Secrets: ${dataDir}/${BEFORE_RESTORE}… (${plainText(stderr.trim())})`,
      'important',
    );
  else if (stdout !== '')
    ctx.note(`etcd’s data from before the restore is in ${archive}, for the vault’s identities`, 'important');
}

/** Returns the recipients for which the machines encrypt backups; none if they make no backups. */
function recipientsOf({ desired, facts: { vault } }: View): readonly string[] {
  if (desired.config.spec.backup === undefined || vault.is !== 'known' || vault.value.is !== 'open') return [];
  return vault.value.recipients ?? [];
}

/** Returns the lines of the plan that say what a reset does with the etcd member's data. */
export function dataLines(view: View, on: HostId, scope: ResetScope): readonly string[] {
  const { dataDir } = view.desired.config.spec.etcd;
  const stays = 'which stays until you remove it: it may have writes that are newer than the backup';
  if ((isNewer(view, on, scope) || keeps(view, on, scope)) && recipientsOf(view).length > 0)
    return [
      `remove the member’s data in ${dataDir}; move the data from before a restore to an encrypted archive in ${ARCHIVES}, ${stays}`,
    ];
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
