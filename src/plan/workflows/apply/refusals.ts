import { adoptedSoftware } from '../../refusals/changes/adopted-software.ts';
import { changes } from '../../refusals/changes/changes.ts';
import { clusterChanges } from '../../refusals/changes/cluster-changes.ts';
import { encryptionChanges } from '../../refusals/changes/encryption.ts';
import { endpointChanges } from '../../refusals/changes/endpoint-change.ts';
import { endpointOfOne } from '../../refusals/changes/endpoint-of-one.ts';
import { kubeletCheckpoints } from '../../refusals/changes/kubelet-checkpoints.ts';
import { networkChanges } from '../../refusals/changes/network-change.ts';
import { newMistakes } from '../../refusals/changes/new-mistakes.ts';
import { kubeletPatchChanges, objectPatchChanges } from '../../refusals/changes/patch-changes.ts';
import { foreignSecurityFlags } from '../../refusals/changes/security-flags.ts';
import { settingChanges } from '../../refusals/changes/setting-changes.ts';
import { unverifiedKubelets } from '../../refusals/changes/unverified-kubelets.ts';
import { allMoved } from '../../refusals/etcd/all-moved.ts';
import { unsafeBootstrap } from '../../refusals/etcd/bootstrap.ts';
import { expiredKubeadmCertificates } from '../../refusals/etcd/expired-kubeadm-certificates.ts';
import { initialMembers } from '../../refusals/etcd/initial-members.ts';
import { joiningData } from '../../refusals/etcd/joining-data.ts';
import { lostData } from '../../refusals/etcd/lost-data.ts';
import { lostQuorum } from '../../refusals/etcd/lost-quorum.ts';
import { missingMounts } from '../../refusals/etcd/missing-mounts.ts';
import { removedMembers } from '../../refusals/etcd/removed-members.ts';
import { restartFounding } from '../../refusals/etcd/restart-founding.ts';
import { secondCluster } from '../../refusals/etcd/second-cluster.ts';
import { unknownMembers } from '../../refusals/etcd/unknown-members.ts';
import { machineRemoval } from '../../refusals/machine-removal.ts';
import { abandonedBalancer, idleBalancers } from '../../refusals/ownership/abandoned-balancer.ts';
import { duplicateHosts } from '../../refusals/ownership/duplicate-hosts.ts';
import { foreignNodes } from '../../refusals/ownership/foreign-nodes.ts';
import { ownership } from '../../refusals/ownership/ownership.ts';
import { replaced } from '../../refusals/ownership/replaced.ts';
import { unknownPeers } from '../../refusals/ownership/unknown-peers.ts';
import { rebuild } from '../../refusals/rebuild.ts';
import { upgradeInRotation } from '../../refusals/rotation/rotate-keys.ts';
import type { PlanRefusal } from '../../refusals/types.ts';
import { unreachableControlPlanes } from '../../refusals/unreachable-control-planes.ts';
import { readOnlyHosts, unreachableHosts } from '../../refusals/unreachable-hosts.ts';
import { etcdVersion } from '../../refusals/upgrade/etcd-version.ts';
import { upgradeMembers } from '../../refusals/upgrade/upgrade-members.ts';
import { companyCas } from '../../refusals/vault/company-ca.ts';
import { oldVault } from '../../refusals/vault/old-vault.ts';
import { unusableEtcdCa } from '../../refusals/vault/unusable-etcd-ca.ts';
import type { IntentOf } from '../../types.ts';

/** The refusals of `apply`. `unreachableHosts` comes first, because only the first finding about an unreachable machine is shown. */
export const applyRefusals: readonly PlanRefusal<IntentOf<'apply'>>[] = [
  unreachableHosts,
  secondCluster,
  readOnlyHosts,
  newMistakes,
  duplicateHosts,
  ownership,
  missingMounts,
  oldVault,
  replaced,
  foreignNodes,
  unusableEtcdCa,
  companyCas,
  unsafeBootstrap,
  initialMembers,
  expiredKubeadmCertificates,
  endpointOfOne,
  restartFounding,
  lostData,
  lostQuorum,
  unreachableControlPlanes,
  allMoved,
  joiningData,
  removedMembers,
  changes,
  etcdVersion,
  unknownMembers,
  unknownPeers,
  abandonedBalancer,
  idleBalancers,
  clusterChanges,
  endpointChanges,
  adoptedSoftware,
  machineRemoval,
  upgradeMembers,
  upgradeInRotation,
  settingChanges,
  kubeletPatchChanges,
  objectPatchChanges,
  networkChanges,
  unverifiedKubelets,
  kubeletCheckpoints,
  encryptionChanges,
  foreignSecurityFlags,
  rebuild,
];
