import type { View } from '../../../facts/types.ts';
import type { Finding } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { hiddenAtBoot, kubeletNotMounted, notMounted } from '../../../state/etcd/missing-mount.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses while the disk of a member is not mounted. The member would get its data on the disk below, and the next boot would hide that data. */
export const missingMounts: PlanRefusal = (view) => [
  ...view.desired.members.flatMap(({ host }) => notMounted(view, host)),
  ...[...view.desired.controlPlanes.keys()].flatMap((host) => kubeletNotMounted(view, host)),
];

/** Refuses a restore while any disk of etcd is not mounted. It may have newer data than the backup, and would come back with the old cluster. */
export const mountsBeforeRestore: PlanRefusal = (view) => [
  ...missingMounts(view, { kind: 'apply' }),
  ...leavingMembers(view).flatMap((host) => notMounted(view, host)),
  ...view.desired.members
    .flatMap(({ host }) => hiddenAtBoot(view, host))
    .map((found): Finding => ({ ...found, code: 'safety.not-mounted', severity: 'error' })),
];

/** Returns the refusals about lost data only if all disks are mounted. Otherwise returns the missing mounts, because the data may still exist. */
export function unlessUnmounted(view: View, losses: readonly Finding[]): readonly Finding[] {
  if (losses.length === 0) return losses;
  const hosts = [...view.desired.members.map(({ host }) => host), ...leavingMembers(view)];
  const missing = hosts.flatMap((host) => notMounted(view, host));
  return missing.length > 0 ? missing : losses;
}

function leavingMembers({ desired }: View): readonly HostId[] {
  return desired.leaving.flatMap(({ host, member, replaced }) => (member === null || replaced ? [] : [host]));
}
