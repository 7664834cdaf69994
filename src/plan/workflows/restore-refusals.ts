import type { View } from '../../facts/types.ts';
import { returnsToOwnKeys } from '../../state/keys/backup-keys.ts';
import { switchedOff } from '../../state/keys/encryption.ts';
import { backupRefusals, retiredKeys } from '../refusals/backup.ts';
import { networkChanges, networkEdited } from '../refusals/changes/network-change.ts';
import { objectPatchChanges } from '../refusals/changes/patch-changes.ts';
import { moveBeforeRestore } from '../refusals/changes/relocation.ts';
import { allMoved } from '../refusals/etcd/all-moved.ts';
import { unsafeBootstrap } from '../refusals/etcd/bootstrap.ts';
import { initialMembers } from '../refusals/etcd/initial-members.ts';
import { lostData } from '../refusals/etcd/lost-data.ts';
import { lostQuorum } from '../refusals/etcd/lost-quorum.ts';
import { missingMounts, mountsBeforeRestore } from '../refusals/etcd/missing-mounts.ts';
import { removedMembers } from '../refusals/etcd/removed-members.ts';
import { restartFounding } from '../refusals/etcd/restart-founding.ts';
import { secondCluster } from '../refusals/etcd/second-cluster.ts';
import { missedVoters, unknownMembers } from '../refusals/etcd/unknown-members.ts';
import { machineRemoval } from '../refusals/machine-removal.ts';
import { foreignControlPlanes, foreignNodes } from '../refusals/ownership/foreign-nodes.ts';
import { formerOwnership } from '../refusals/ownership/ownership.ts';
import { restore } from '../refusals/restore.ts';
import type { PlanRefusal } from '../refusals/types.ts';
import { unreachableControlPlanes } from '../refusals/unreachable-control-planes.ts';
import { unreachableHosts } from '../refusals/unreachable-hosts.ts';
import { upgradeAfterRestore, upgradeMembers } from '../refusals/upgrade/upgrade-members.ts';
import { oldCluster } from '../refusals/vault/old-cluster.ts';
import { oldVault, outdatedCopy } from '../refusals/vault/old-vault.ts';
import type { IntentOf } from '../types.ts';
import { applyRefusals } from './apply/refusals.ts';

type RestoreRefusal = PlanRefusal<IntentOf<'restore'>>;

/**
 * A restore skips these refusals of `apply`. Either the restore repairs their cause (lost data, quorum or machines), or their advice does not fit a restore.
 */
const CURED: readonly unknown[] = [
  unreachableHosts,
  secondCluster,
  missingMounts,
  foreignNodes,
  unsafeBootstrap,
  initialMembers,
  restartFounding,
  lostData,
  lostQuorum,
  unreachableControlPlanes,
  allMoved,
  removedMembers,
  unknownMembers,
  machineRemoval,
  upgradeMembers,
  networkChanges,
  objectPatchChanges,
];

/**
 * The refusals of the `apply` that follows a restore. They are checked before the restore stops anything, because that `apply` has to start the API servers
 * again.
 */
const ofApply = applyRefusals
  .filter((refuses) => !CURED.includes(refuses))
  .map((refuses) => (refuses === oldVault ? outdatedCopy : refuses))
  .map(
    (refuses): RestoreRefusal =>
      (view, { backup }) =>
        refuses(returnsToOwnKeys(view, backup) ? withoutEncryption(view) : view, { kind: 'apply' }),
  );

function withoutEncryption(view: View): View {
  const { encryption } = view.desired;
  return encryption === undefined
    ? view
    : { ...view, desired: { ...view.desired, encryption: { ...switchedOff(encryption), sha256: '' } } };
}

export const restoreRefusals: readonly RestoreRefusal[] = [
  mountsBeforeRestore,
  restore,
  foreignControlPlanes,
  ...ofApply,
  moveBeforeRestore,
  networkEdited,
  formerOwnership,
  missedVoters,
  oldCluster,
  upgradeAfterRestore,
  ...backupRefusals,
  retiredKeys,
];
