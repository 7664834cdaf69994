import { abandonedBalancer } from '../../refusals/abandoned-balancer.ts';
import { allMoved } from '../../refusals/all-moved.ts';
import { authority } from '../../refusals/authority.ts';
import { changes } from '../../refusals/changes.ts';
import { clusterChanges } from '../../refusals/cluster-changes.ts';
import { encryptionChanges } from '../../refusals/encryption.ts';
import { endpointOfOne } from '../../refusals/endpoint-of-one.ts';
import { etcdVersion } from '../../refusals/etcd-version.ts';
import { expiredRemains } from '../../refusals/expired-remains.ts';
import { foreignNodes } from '../../refusals/foreign-nodes.ts';
import { founding } from '../../refusals/founding.ts';
import { foundingMembers } from '../../refusals/founding-members.ts';
import { joiningData } from '../../refusals/joining-data.ts';
import { kubeletCheckpoints } from '../../refusals/kubelet-checkpoints.ts';
import { leaving } from '../../refusals/leaving.ts';
import { lostData } from '../../refusals/lost-data.ts';
import { lostQuorum } from '../../refusals/lost-quorum.ts';
import { oldVault } from '../../refusals/old-vault.ts';
import { ownership } from '../../refusals/ownership.ts';
import { removedMembers } from '../../refusals/removed-members.ts';
import { replaced } from '../../refusals/replaced.ts';
import { restartFounding } from '../../refusals/restart-founding.ts';
import { upgradeInRotation } from '../../refusals/rotate-keys.ts';
import { settingChanges } from '../../refusals/setting-changes.ts';
import { silentServers } from '../../refusals/silent-servers.ts';
import { twins } from '../../refusals/twins.ts';
import type { PlanRefusal } from '../../refusals/types.ts';
import { unknownMembers } from '../../refusals/unknown-members.ts';
import { unknownPeers } from '../../refusals/unknown-peers.ts';
import { unreached } from '../../refusals/unreached.ts';
import { unverifiedKubelets } from '../../refusals/unverified-kubelets.ts';
import { upgradeMembers } from '../../refusals/upgrade-members.ts';
import type { IntentOf } from '../../types.ts';

/** The refusals of `apply`. `unreached` comes first, because only the first finding about an unreachable machine is shown. */
export const applyRefusals: readonly PlanRefusal<IntentOf<'apply'>>[] = [
  unreached,
  twins,
  ownership,
  oldVault,
  replaced,
  foreignNodes,
  authority,
  founding,
  foundingMembers,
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
  leaving,
  upgradeMembers,
  upgradeInRotation,
  settingChanges,
  unverifiedKubelets,
  kubeletCheckpoints,
  encryptionChanges,
];
