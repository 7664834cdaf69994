import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { rightsRevoked } from './access/rights-revoked.ts';
import { backupKey } from './backup/backup-key.ts';
import { backupMade } from './backup/backup-made.ts';
import { backupSchedule } from './backup/backup-schedule.ts';
import { directoriesConverted } from './conversion/directories-converted.ts';
import { etcdConverted } from './conversion/etcd-converted.ts';
import { kubeletConverted } from './conversion/kubelet-converted.ts';
import { softwareConverted } from './conversion/software-converted.ts';
import { batchBegins } from './drain/batch-begins.ts';
import { encryptionFilePlaced, encryptionFilesRemoved } from './encryption/encryption-file.ts';
import { encryptionKept } from './encryption/encryption-kept.ts';
import {
  encryptionGivenUp,
  encryptionInUse,
  encryptionMoved,
  encryptionRotated,
} from './encryption/encryption-moved.ts';
import { formerValuesCleared, objectsRewritten } from './encryption/objects-rewritten.ts';
import { bootstrapBegins, clusterIdentity } from './etcd/cluster-identity.ts';
import { etcdCertificates } from './etcd/etcd-certificates.ts';
import { etcdBootstrapped, etcdHandover } from './etcd/etcd-cluster.ts';
import { etcdCorrupt } from './etcd/etcd-corrupt.ts';
import { etcdMemberFound, etcdMemberRun } from './etcd/etcd-member.ts';
import { etcdMemberAddress } from './etcd/etcd-member-address.ts';
import { etcdMemberJoin, etcdMemberReplace } from './etcd/etcd-member-join.ts';
import { etcdMemberRemove } from './etcd/etcd-member-remove.ts';
import { etcdDefragment, etcdSpace } from './etcd/etcd-space.ts';
import { kubeletService } from './etcd/kubelet-service.ts';
import { oldDataBack, oldDataRemoved } from './etcd/old-data.ts';
import { bootstrapClear, bootstrapRestart, bootstrapStop } from './etcd/restart-founding.ts';
import { etcdRestored, restoreStop } from './etcd/restore.ts';
import { restoreImage } from './etcd/restore-image.ts';
import { etcdDataBrought } from './etcd/restored-data.ts';
import { etcdSurvivor } from './etcd/survivor.ts';
import { proxyRestarted, proxyServerSet } from './kube-proxy/proxy-moved.ts';
import { apiServerCertificate } from './kubernetes/control-plane/api-server-certificate.ts';
import { apiServerResumed } from './kubernetes/control-plane/api-server-resumed.ts';
import { apiServersBack } from './kubernetes/control-plane/api-servers-back.ts';
import { clusterKeys, controlPlaneKeys } from './kubernetes/control-plane/cluster-keys.ts';
import { componentFiles, componentFilesRemoved } from './kubernetes/control-plane/component-files.ts';
import { controlPlaneComponent } from './kubernetes/control-plane/control-plane-component.ts';
import { controlPlaneEndpoint } from './kubernetes/control-plane/control-plane-endpoint.ts';
import { controlPlaneKubeconfigs } from './kubernetes/control-plane/control-plane-kubeconfigs.ts';
import {
  endpointChangeEnded,
  endpointPublished,
  endpointReached,
  endpointUsed,
} from './kubernetes/control-plane/endpoint-change.ts';
import { endpointLeft, endpointResolved } from './kubernetes/control-plane/endpoint-left.ts';
import { etcdClientCertificate } from './kubernetes/control-plane/etcd-client-certificate.ts';
import { kubeconfigRenewed } from './kubernetes/control-plane/kubeconfig-renewed.ts';
import { secretKeys } from './kubernetes/control-plane/secret-keys.ts';
import { superAdminRemoved } from './kubernetes/control-plane/super-admin.ts';
import { controlPlaneJoin } from './kubernetes/kubeadm/control-plane-join.ts';
import { kubeadmConfigExisting } from './kubernetes/kubeadm/kubeadm-config-existing.ts';
import { kubeadmConfigSettings } from './kubernetes/kubeadm/kubeadm-config-settings.ts';
import { kubeadmInit } from './kubernetes/kubeadm/kubeadm-init.ts';
import { kubeadmPatches } from './kubernetes/kubeadm/kubeadm-patches.ts';
import { objectsChecked, objectsPutBack } from './kubernetes/kubeadm/objects-put-back.ts';
import { workerJoin } from './kubernetes/kubeadm/worker-join.ts';
import { kubeletCertificate } from './kubernetes/kubelet/kubelet-certificate.ts';
import { kubeletConfig } from './kubernetes/kubelet/kubelet-config.ts';
import { kubeletFilesClosed } from './kubernetes/kubelet/kubelet-file-modes.ts';
import { kubeletFiles } from './kubernetes/kubelet/kubelet-files.ts';
import { kubeletServing } from './kubernetes/kubelet/kubelet-serving.ts';
import { nodeAddress } from './kubernetes/kubelet/node-address.ts';
import { nodeKubeconfig } from './kubernetes/kubelet/node-kubeconfig.ts';
import { nodeKubelet } from './kubernetes/kubelet/node-kubelet.ts';
import { nodeKubeletConfig } from './kubernetes/kubelet/node-kubelet-config.ts';
import { nodeName } from './kubernetes/kubelet/node-name.ts';
import { nodeRegistered } from './kubernetes/kubelet/node-registered.ts';
import { nodeRuntime } from './kubernetes/kubelet/node-runtime.ts';
import { dnsSized } from './kubernetes/node/dns-sized.ts';
import { dnsSpread } from './kubernetes/node/dns-spread.ts';
import { joinTokensRemoved } from './kubernetes/node/join-tokens-removed.ts';
import { kubeProxyConfig } from './kubernetes/node/kube-proxy-config.ts';
import { nodeDeleted } from './kubernetes/node/node-deleted.ts';
import { nodeDrain } from './kubernetes/node/node-drain.ts';
import { nodeNetwork } from './kubernetes/node/node-network.ts';
import { nodeReassigned } from './kubernetes/node/node-reassigned.ts';
import { nodeSettings } from './kubernetes/node/node-settings.ts';
import { nodesReady } from './kubernetes/node/nodes-ready.ts';
import { ownProxyRemoved } from './kubernetes/node/own-proxy-removed.ts';
import { ownProxyReplaced } from './kubernetes/node/own-proxy-replaced.ts';
import { podSubnet } from './kubernetes/node/pod-subnet.ts';
import type { Service, Step, StepTraits } from './lib/types.ts';
import { balancerRemoved } from './load-balancer/balancer-removed.ts';
import { kubeVip } from './load-balancer/kube-vip.ts';
import { loadBalancer } from './load-balancer/load-balancer.ts';
import { loadBalancerLeave } from './load-balancer/load-balancer-leave.ts';
import { loadBalancerPods } from './load-balancer/load-balancer-pods.ts';
import { localBalancer } from './load-balancer/local-balancer.ts';
import { containerdSettings } from './machine/containerd-settings.ts';
import { hostRecord } from './machine/host-record.ts';
import { imageRegistries } from './machine/image-registries.ts';
import { nodeSystem } from './machine/node-system.ts';
import { packages } from './machine/packages.ts';
import { podNetworkFile } from './machine/pod-network-file.ts';
import { machineProxy } from './machine/proxy.ts';
import { resetHost } from './machine/reset-host.ts';
import { runtimeBesidePackages } from './machine/runtime-beside-packages.ts';
import { bundleImages, bundlePrograms, containerRuntime, runtimePrograms } from './machine/software.ts';
import { metricsPorts } from './monitoring/metrics-ports.ts';
import { nodeCleared } from './network/node-cleared.ts';
import { oldNetworkRemoved } from './network/old-objects.ts';
import { policyRulesRemoved } from './network/policy-rules.ts';
import { networkChangeBegun, networkChangeEnded, networkImages } from './network/replacement.ts';
import { addonsApplied } from './objects/addons-applied.ts';
import { podNetwork } from './objects/pod-network.ts';
import { rightsGiven } from './objects/rights-given.ts';
import { addonsReadable, cloudController } from './objects/some-addons.ts';
import { machineRebooted } from './reboot/machine-rebooted.ts';
import { rebootBegun, rebootEnded } from './reboot/reboot-recorded.ts';
import { rebuildCleared, rebuildLeft } from './rebuild/node-cleared.ts';
import { rebuildEnded } from './rebuild/rebuild-ended.ts';
import { etcdKeysRemoved, releaseRecorded } from './release/cluster-released.ts';
import { machineReleased } from './release/machine-released.ts';
import { networkMoved, serverMoved } from './relocation/cluster-moved.ts';
import { flannelAnnounced } from './relocation/flannel-announced.ts';
import { machineMoved } from './relocation/machine-moved.ts';
import { movesRecorded } from './relocation/moves-recorded.ts';
import { oldPeers, quorumBack } from './relocation/old-peers.ts';
import { caCertificates } from './rotation/ca-certificates.ts';
import { casRenewed } from './rotation/cas-renewed.ts';
import { clusterInfo } from './rotation/cluster-info.ts';
import { formerKeysCleared } from './rotation/former-keys-cleared.ts';
import { keysEnded } from './rotation/keys-ended.ts';
import { keysMoved } from './rotation/keys-moved.ts';
import { kubeletKeys } from './rotation/kubelet-keys.ts';
import { rotationEnded } from './rotation/rotation-ended.ts';
import { rotationMoved } from './rotation/rotation-moved.ts';
import { rotationSettled } from './rotation/rotation-settled.ts';
import { theftRecorded } from './rotation/theft-recorded.ts';
import { tokensRenewed } from './rotation/tokens-renewed.ts';
import { trustPublished } from './rotation/trust-published.ts';
import { controlPlaneUpgraded } from './upgrade/control-plane-upgraded.ts';
import { etcdPatched } from './upgrade/etcd-patch.ts';
import { joinsWithVersion } from './upgrade/joins-with-version.ts';
import { packagesUpgraded } from './upgrade/next-packages.ts';
import { presentImages } from './upgrade/present-images.ts';
import { clusterSettingsUpgraded, nodeSettingsUpgraded } from './upgrade/settings-upgraded.ts';
import { trialPrepared } from './upgrade/trial-prepared.ts';
import { upgradePrepared, upgradeStaged } from './upgrade/upgrade-prepared.ts';
import { upgradeRemoved } from './upgrade/upgrade-removed.ts';
import { versionRecorded } from './upgrade/version-recorded.ts';
import { workerUpgraded } from './upgrade/worker-upgraded.ts';
import { upkeepSchedule } from './upkeep/upkeep-schedule.ts';
import { adoptionFinished } from './vault/adoption-finished.ts';
import { inventory } from './vault/inventory.ts';
import { vaultCopied } from './vault/vault-copied.ts';
import { vaultReseal } from './vault/vault-reseal.ts';
import { vaultRetire } from './vault/vault-retire.ts';
import { vaultStored } from './vault/vault-stored.ts';
import { workersForgotten } from './vault/workers-forgotten.ts';

/** Every kind of step. To add a kind, write a file and add a line here. */
export const stepKinds: readonly Step[] = [
  bootstrapStop,
  bootstrapClear,
  bootstrapRestart,
  clusterIdentity,
  bootstrapBegins,
  vaultReseal,
  vaultStored,
  hostRecord,
  machineProxy,
  imageRegistries,
  bundlePrograms,
  containerRuntime,
  bundleImages,
  packages,
  nodeRuntime,
  containerdSettings,
  cloudController,
  addonsReadable,
  kubeletService,
  etcdCertificates,
  etcdMemberFound,
  etcdBootstrapped,
  etcdMemberRun,
  etcdHandover,
  inventory,
  workersForgotten,
  clusterKeys,
  controlPlaneKeys,
  nodeSystem,
  podNetworkFile,
  kubeletCertificate,
  nodeKubeconfig,
  kubeletFiles,
  nodeKubelet,
  nodeName,
  nodeAddress,
  movesRecorded,
  machineMoved,
  oldPeers,
  quorumBack,
  serverMoved,
  networkMoved,
  proxyServerSet,
  proxyRestarted,
  flannelAnnounced,
  kubeadmPatches,
  componentFiles,
  componentFilesRemoved,
  loadBalancer,
  loadBalancerPods,
  localBalancer,
  kubeVip,
  controlPlaneEndpoint,
  endpointReached,
  endpointPublished,
  endpointUsed,
  endpointResolved,
  endpointLeft,
  endpointChangeEnded,
  ownProxyRemoved,
  ownProxyReplaced,
  etcdClientCertificate,
  secretKeys,
  encryptionMoved,
  encryptionKept,
  encryptionFilePlaced,
  encryptionInUse,
  encryptionFilesRemoved,
  objectsRewritten,
  formerValuesCleared,
  encryptionRotated,
  kubeadmInit,
  apiServersBack,
  kubeadmConfigExisting,
  kubeadmConfigSettings,
  kubeletConfig,
  kubeProxyConfig,
  podNetwork,
  networkImages,
  networkChangeBegun,
  oldNetworkRemoved,
  nodeCleared,
  networkChangeEnded,
  rightsRevoked,
  rightsGiven,
  addonsApplied,
  metricsPorts,
  kubeletServing,
  kubeletFilesClosed,
  nodeRegistered,
  controlPlaneJoin,
  controlPlaneKubeconfigs,
  kubeconfigRenewed,
  apiServerCertificate,
  controlPlaneComponent,
  workerJoin,
  nodeKubeletConfig,
  nodeSettings,
  nodeReassigned,
  nodesReady,
  dnsSpread,
  dnsSized,
  objectsPutBack,
  objectsChecked,
  nodeNetwork,
  podSubnet,
  policyRulesRemoved,
  superAdminRemoved,
  joinTokensRemoved,
  nodeDrain,
  nodeDeleted,
  loadBalancerLeave,
  balancerRemoved,
  etcdMemberAddress,
  etcdMemberJoin,
  etcdMemberReplace,
  etcdMemberRemove,
  etcdSpace,
  etcdDefragment,
  etcdCorrupt,
  etcdSurvivor,
  directoriesConverted,
  etcdConverted,
  kubeletConverted,
  softwareConverted,
  etcdDataBrought,
  restoreStop,
  etcdRestored,
  restoreImage,
  oldDataBack,
  oldDataRemoved,
  backupKey,
  backupSchedule,
  backupMade,
  upkeepSchedule,
  upgradePrepared,
  upgradeStaged,
  trialPrepared,
  runtimePrograms,
  presentImages,
  joinsWithVersion,
  etcdPatched,
  runtimeBesidePackages,
  controlPlaneUpgraded,
  clusterSettingsUpgraded,
  nodeSettingsUpgraded,
  workerUpgraded,
  packagesUpgraded,
  versionRecorded,
  upgradeRemoved,
  batchBegins,
  rebootBegun,
  machineRebooted,
  rebootEnded,
  rebuildLeft,
  rebuildCleared,
  rebuildEnded,
  rotationMoved,
  rotationSettled,
  rotationEnded,
  keysMoved,
  casRenewed,
  caCertificates,
  clusterInfo,
  kubeletKeys,
  trustPublished,
  formerKeysCleared,
  keysEnded,
  tokensRenewed,
  theftRecorded,
  vaultCopied,
  adoptionFinished,
  apiServerResumed,
  encryptionGivenUp,
  resetHost,
  releaseRecorded,
  machineReleased,
  etcdKeysRemoved,
  vaultRetire,
];

const known = new Map(stepKinds.map((step) => [step.kind, step]));

export function traitsOf({ kind }: { kind: string }): StepTraits {
  return known.get(kind)?.traits ?? {};
}

/** Whether the step has the trait `optional` in this situation. */
export function isOptional(step: { kind: string; params: unknown; on: HostId }, view: View): boolean {
  return traitsOf(step).optional?.(view, step.on, step.params) === true;
}

/** Returns the services that a planned step stops on its machine. */
export function stoppedBy(step: { kind: string; params: unknown; on: HostId }, view: View): readonly Service[] {
  return known.get(step.kind)?.bind(step.params, step.on).stops(view) ?? [];
}
