import { adoptedSoftware } from '../../refusals/changes/adopted-software.ts';
import { changes } from '../../refusals/changes/changes.ts';
import { clusterChanges } from '../../refusals/changes/cluster-changes.ts';
import { encryptionChanges } from '../../refusals/changes/encryption.ts';
import { endpointChanges } from '../../refusals/changes/endpoint-change.ts';
import { endpointOfOne } from '../../refusals/changes/endpoint-of-one.ts';
import { kubeletCheckpoints } from '../../refusals/changes/kubelet-checkpoints.ts';
import { networkChanges } from '../../refusals/changes/network-change.ts';
import { newMistakes } from '../../refusals/changes/new-mistakes.ts';
import { foreignSecurityFlags } from '../../refusals/changes/security-flags.ts';
import { settingChanges } from '../../refusals/changes/setting-changes.ts';
import { unverifiedKubelets } from '../../refusals/changes/unverified-kubelets.ts';
import { allMoved } from '../../refusals/etcd/all-moved.ts';
import { founding } from '../../refusals/etcd/bootstrap.ts';
import { expiredRemains } from '../../refusals/etcd/expired-remains.ts';
import { initialMembers } from '../../refusals/etcd/initial-members.ts';
import { joiningData } from '../../refusals/etcd/joining-data.ts';
import { lostData } from '../../refusals/etcd/lost-data.ts';
import { lostQuorum } from '../../refusals/etcd/lost-quorum.ts';
import { removedMembers } from '../../refusals/etcd/removed-members.ts';
import { restartFounding } from '../../refusals/etcd/restart-founding.ts';
import { unknownMembers } from '../../refusals/etcd/unknown-members.ts';
import { leaving } from '../../refusals/leaving.ts';
import { abandonedBalancer } from '../../refusals/ownership/abandoned-balancer.ts';
import { foreignNodes } from '../../refusals/ownership/foreign-nodes.ts';
import { ownership } from '../../refusals/ownership/ownership.ts';
import { replaced } from '../../refusals/ownership/replaced.ts';
import { twins } from '../../refusals/ownership/twins.ts';
import { unknownPeers } from '../../refusals/ownership/unknown-peers.ts';
import { upgradeInRotation } from '../../refusals/rotation/rotate-keys.ts';
import { silentServers } from '../../refusals/silent-servers.ts';
import type { PlanRefusal } from '../../refusals/types.ts';
import { unreached } from '../../refusals/unreached.ts';
import { etcdVersion } from '../../refusals/upgrade/etcd-version.ts';
import { upgradeMembers } from '../../refusals/upgrade/upgrade-members.ts';
import { authority } from '../../refusals/vault/authority.ts';
import { companyCas } from '../../refusals/vault/company-ca.ts';
import { oldVault } from '../../refusals/vault/old-vault.ts';
import type { IntentOf } from '../../types.ts';

/** The refusals of `apply`. `unreached` comes first, because only the first finding about an unreachable machine is shown. */
export const applyRefusals: readonly PlanRefusal<IntentOf<'apply'>>[] = [
  unreached,
  newMistakes,
  twins,
  ownership,
  oldVault,
  replaced,
  foreignNodes,
  authority,
  companyCas,
  founding,
  initialMembers,
  expiredRemains,
  endpointOfOne,
  restartFounding,
  lostData,
  lostQuorum,
  silentServers,
  allMoved,
  joiningData,
  removedMembers,
  changes,
  etcdVersion,
  unknownMembers,
  unknownPeers,
  abandonedBalancer,
  clusterChanges,
  endpointChanges,
  adoptedSoftware,
  leaving,
  upgradeMembers,
  upgradeInRotation,
  settingChanges,
  networkChanges,
  unverifiedKubelets,
  kubeletCheckpoints,
  encryptionChanges,
  foreignSecurityFlags,
];
