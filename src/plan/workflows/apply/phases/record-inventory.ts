import type { View } from '../../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../../model/ids.ts';
import { isUnreachable } from '../../../../state/nodes/leaving-machine.ts';
import { situationOf } from '../../../../state/situation.ts';
import { workersBehind } from '../../../../state/software/workers-behind.ts';
import { dnsSized } from '../../../../steps/kubernetes/node/dns-sized.ts';
import { joinTokensRemoved } from '../../../../steps/kubernetes/node/join-tokens-removed.ts';
import { isUpgradeLeft, upgradeRemoved } from '../../../../steps/upgrade/upgrade-removed.ts';
import { inventory } from '../../../../steps/vault/inventory.ts';
import type { StepKey, StepKeys } from '../../../candidate.ts';
import type { ModeInput } from '../modes.ts';
import { makeBackupKey } from '../tasks/backups.ts';
import { defragment } from '../tasks/etcd-space.ts';
import { scheduleMaintenance } from '../tasks/maintenance-schedule.ts';

/** Lists the last steps on the cluster itself, and the step that records it in the vault. Returns the key of that step. */
export function recordInventory({ view, add, listed }: ModeInput, after: StepKeys): StepKey {
  const { members, nodes, trial } = view.desired;
  const closed = nodes.length === 0 ? after : [add(joinTokensRemoved, OPERATOR, after, 'whoever has one may join')];
  const last = defragment(view, closed, add);
  const backupKey = members.length === 0 ? [] : makeBackupKey(view, last, add);
  const scheduled = scheduleMaintenance(view, last, add, listed);
  // Upgrade files remain on a node if an apply was interrupted after the upgrade, or if the upgrade was abandoned.
  for (const { host } of nodes)
    if (isUpgradeLeft(view, host) && !workersBehind(view).has(host))
      add(upgradeRemoved, host, last, 'no pending upgrade needs these files');
  const isSilent = situationOf(view).api === 'silent';
  // No step may depend on `dnsSized`, the step that scales CoreDNS. An older keelson may have saved a plan without this step. To run such a plan, keelson must
  // leave the step out, which it can do only if no other step depends on it.
  if (nodes.length > 0 && !isSilent)
    add(dnsSized, OPERATOR, last, 'DNS must scale with the cluster, and stay up during drains');
  const params = {
    ...forgotten(view),
    ...(isSilent ? { settings: 'keep' as const } : {}),
    ...(trial === undefined ? {} : { trial: trial.to }),
  };
  return add(
    inventory,
    OPERATOR,
    [...last, ...backupKey, ...scheduled],
    'later changes are measured against it',
    params,
  );
}

/**
 * Returns the `forget` parameter of the `inventory` step. It lists the leaving machines that this plan removes completely, so that the vault can forget them.
 * While no API server answers, the plan removes no node, only dead etcd members.
 */
function forgotten(view: View): { forget?: string } {
  const { etcd, api } = situationOf(view);
  if (etcd === 'stopped') return {};
  const { leaving } = view.desired;
  const members = leaving.filter(
    ({ host, role }) => role === 'etcd' && (api !== 'silent' || isUnreachable(view, host)),
  );
  const gone = api === 'answers' ? leaving : members;
  const names = gone.map(({ host }): HostId => host);
  return names.length === 0 ? {} : { forget: names.join(',') };
}
