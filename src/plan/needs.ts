import { dropInsOf } from '../config/node-layers.ts';
import { balancerImages } from '../desired/load-balancer.ts';
import type { Input, Unusable } from '../desired/operator-files.ts';
import { paths } from '../desired/paths.ts';
import { CONTAINERD } from '../desired/units.ts';
import { appliedInventory } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import { type HostId, OPERATOR } from '../model/ids.ts';
import { kubeletUnit } from '../render/systemd.ts';
import { unitOn } from '../state/adoption/adopted.ts';
import { nextEtcd } from '../state/etcd/etcd-change.ts';
import { factIfKnown, factOf } from '../state/fact.ts';
import { nextPass } from '../state/keys/encryption.ts';
import { isKnown } from '../state/last-applied.ts';
import { endpointChange } from '../state/network/endpoint-change.ts';
import { isUnreachable } from '../state/nodes/leaving-machine.ts';
import { situationOf } from '../state/situation.ts';
import { lackingPrograms } from '../state/software/lacking-programs.ts';
import { sourceFiles } from '../state/software/package-source.ts';
import { areMistakesApplied } from '../state/unusable-settings.ts';
import { backupSchedule } from '../steps/backup/backup-schedule.ts';
import { directoriesConverted } from '../steps/conversion/directories-converted.ts';
import { etcdConverted } from '../steps/conversion/etcd-converted.ts';
import { encryptionFilePlaced, encryptionFilesRemoved } from '../steps/encryption/encryption-file.ts';
import { encryptionInUse, encryptionMoved } from '../steps/encryption/encryption-moved.ts';
import { clusterIdentity } from '../steps/etcd/cluster-identity.ts';
import { etcdCorrupt } from '../steps/etcd/etcd-corrupt.ts';
import { etcdMemberFound, etcdMemberRun } from '../steps/etcd/etcd-member.ts';
import { etcdMemberAddress } from '../steps/etcd/etcd-member-address.ts';
import { etcdMemberJoin, etcdMemberReplace } from '../steps/etcd/etcd-member-join.ts';
import { kubeletService } from '../steps/etcd/kubelet-service.ts';
import { etcdRestored, restoreStop } from '../steps/etcd/restore.ts';
import { apiServerResumed } from '../steps/kubernetes/control-plane/api-server-resumed.ts';
import { componentFiles, componentFilesRemoved } from '../steps/kubernetes/control-plane/component-files.ts';
import { controlPlaneComponent } from '../steps/kubernetes/control-plane/control-plane-component.ts';
import { controlPlaneJoin } from '../steps/kubernetes/kubeadm/control-plane-join.ts';
import { kubeadmConfigSettings } from '../steps/kubernetes/kubeadm/kubeadm-config-settings.ts';
import { kubeadmInit } from '../steps/kubernetes/kubeadm/kubeadm-init.ts';
import { kubeadmPatches } from '../steps/kubernetes/kubeadm/kubeadm-patches.ts';
import { objectsPutBack } from '../steps/kubernetes/kubeadm/objects-put-back.ts';
import { workerJoin } from '../steps/kubernetes/kubeadm/worker-join.ts';
import { kubeletConfig } from '../steps/kubernetes/kubelet/kubelet-config.ts';
import { nodeKubelet } from '../steps/kubernetes/kubelet/node-kubelet.ts';
import { nodeKubeletConfig } from '../steps/kubernetes/kubelet/node-kubelet-config.ts';
import { kubeProxyConfig } from '../steps/kubernetes/node/kube-proxy-config.ts';
import { fileChanges } from '../steps/lib/compare.ts';
import { kubeVip } from '../steps/load-balancer/kube-vip.ts';
import { loadBalancerPods } from '../steps/load-balancer/load-balancer-pods.ts';
import { containerdSettings } from '../steps/machine/containerd-settings.ts';
import { imageRegistries } from '../steps/machine/image-registries.ts';
import { packages } from '../steps/machine/packages.ts';
import { runtimeBesidePackages } from '../steps/machine/runtime-beside-packages.ts';
import { bundleImages, bundlePrograms, containerRuntime, runtimePrograms } from '../steps/machine/software.ts';
import { addonsApplied } from '../steps/objects/addons-applied.ts';
import { podNetwork } from '../steps/objects/pod-network.ts';
import { changesNamespaces, rightsGiven } from '../steps/objects/rights-given.ts';
import { addonsReadable, cloudController } from '../steps/objects/some-addons.ts';
import { releaseRecorded } from '../steps/release/cluster-released.ts';
import { machineReleased } from '../steps/release/machine-released.ts';
import { formerKeysCleared } from '../steps/rotation/former-keys-cleared.ts';
import { rotationMoved } from '../steps/rotation/rotation-moved.ts';
import { trustPublished } from '../steps/rotation/trust-published.ts';
import { controlPlaneUpgraded } from '../steps/upgrade/control-plane-upgraded.ts';
import { etcdPatched } from '../steps/upgrade/etcd-patch.ts';
import { packagesUpgraded } from '../steps/upgrade/next-packages.ts';
import { presentImages } from '../steps/upgrade/present-images.ts';
import { clusterSettingsUpgraded, nodeSettingsUpgraded } from '../steps/upgrade/settings-upgraded.ts';
import { trialPrepared } from '../steps/upgrade/trial-prepared.ts';
import { upgradePrepared, upgradeStaged } from '../steps/upgrade/upgrade-prepared.ts';
import { upgradeRemoved } from '../steps/upgrade/upgrade-removed.ts';
import { workerUpgraded } from '../steps/upgrade/worker-upgraded.ts';
import { upkeepSchedule } from '../steps/upkeep/upkeep-schedule.ts';
import { adoptionFinished } from '../steps/vault/adoption-finished.ts';
import { inventory } from '../steps/vault/inventory.ts';
import { factProblem } from './facts.ts';

type Condition = (view: View, on: HostId) => boolean;

/** Says that some kinds of step cannot run without an input. */
export interface Need {
  steps: readonly { kind: string }[];
  /** Limits the need to some machines or situations. */
  when?: Condition;
  /**
   * Set for steps that compare the cluster with the input, and so cannot even be judged without it. Returns whether what an earlier run has installed is enough
   * for the steps that follow. Steps without this function wait only if they have work to do, and their dependants always wait with them.
   */
  isEnough?: Condition;
}

const always: Condition = () => true;

/** Whether the cluster has its objects, or gets them from a backup. */
const hasObjects: Condition = (view) => appliedInventory(view) !== undefined || view.desired.cluster.seed !== null;

const isSetUp: Condition = (view, on) => {
  if (appliedInventory(view) === undefined) return false;
  const node = factIfKnown(view.facts, on, 'node');
  const hasJoined = node !== undefined && node?.kubeconfigs.has('kubelet') !== false;
  return on === OPERATOR || (isKnown(view, on) && hasJoined);
};

/** Whether no change is under way that relies on new manifests or on restarts: of keys, of addresses, or of an external etcd's members. */
const isAtRest: Condition = (view, on) => {
  const { rotation, keyRotation, members, leaving, machines, controlPlanes } = view.desired;
  const recorded = new Map(appliedInventory(view)?.hosts.map(({ name, address }) => [name, address]));
  return (
    isSetUp(view, on) &&
    (rotation ?? keyRotation ?? endpointChange(view) ?? nextPass(view)) === null &&
    situationOf(view).etcd === 'usable' &&
    machines.every(({ id, address }) => (recorded.get(id) ?? address) === address) &&
    members.every(({ host }) => controlPlanes.has(host) || isKnown(view, host)) &&
    !leaving.some(({ role }) => role === 'etcd')
  );
};

/** The pod network may name the endpoint, or the address of a control plane that is about to leave. */
const keepsNetwork: Condition = (view, on) =>
  hasObjects(view, on) &&
  endpointChange(view) === null &&
  !view.desired.leaving.some(({ host, role }) => role === 'control-plane' && !isUnreachable(view, host));

const isOfControlPlane: Condition = ({ desired }, on) => on === OPERATOR || desired.controlPlanes.has(on);

const isPatched: Condition = ({ desired: { config, nodes } }, on) => {
  const patches = config.spec.kubeadm.patches ?? config.spec.hosts.find(({ name }) => name === on)?.patches;
  return on === OPERATOR || (patches !== undefined && nodes.some(({ host }) => host === on));
};

const UPGRADES = [
  upgradePrepared,
  upgradeStaged,
  controlPlaneUpgraded,
  clusterSettingsUpgraded,
  nodeSettingsUpgraded,
  workerUpgraded,
];
const RUN_KUBEADM = [kubeadmInit, objectsPutBack, controlPlaneJoin, workerJoin, ...UPGRADES];
/** These steps write the control plane's manifests, or begin or end work that needs new ones. */
const NEED_MANIFESTS = [
  ...RUN_KUBEADM,
  restoreStop,
  apiServerResumed,
  directoriesConverted,
  adoptionFinished,
  releaseRecorded,
  machineReleased,
  encryptionMoved,
  encryptionFilePlaced,
  encryptionInUse,
  encryptionFilesRemoved,
];
const START_MEMBERS = [
  etcdMemberFound,
  etcdMemberJoin,
  etcdMemberReplace,
  etcdMemberAddress,
  etcdCorrupt,
  etcdRestored,
  etcdConverted,
  etcdPatched,
];

const addons: readonly Need[] = [
  { steps: [addonsApplied], isEnough: always },
  { steps: [cloudController], isEnough: hasObjects },
];
/** A file may define a namespace that an add-on or `spec.namespaces` has too. Applying only one definition would remove the labels of the other. */
const namespaces: readonly Need[] = [...addons, { steps: [rightsGiven], when: changesNamespaces, isEnough: always }];
/** The renewal timer has a copy of kubeadm's configuration. */
const renewalTimer: Need = {
  steps: [upkeepSchedule],
  when: (view, on) => view.desired.config.spec.pki.autoRenew === true && isOfControlPlane(view, on),
  isEnough: isAtRest,
};

/** Whether the machine runs the software of an earlier bundle. Without a running containerd, it may need the binaries again. */
const hasSoftware: Condition = (view, on) => isSetUp(view, on) && unitOn(view, on, CONTAINERD)?.active === 'active';

/** Whether a bundle has put the kubelet in an unusual place, which only that bundle can name. */
const hasOwnKubelet: Condition = (view, on) => {
  const unit = { path: paths.kubeletUnit, mode: '644', content: kubeletUnit('/usr/local/bin/kubelet') };
  return view.desired.software.source === 'bundle' && fileChanges(factOf(view, on, 'files'), unit).length > 0;
};

const lacksBalancerImages: Condition = ({ desired, facts }, on) => {
  const present = factIfKnown(facts, on, 'images') ?? null;
  return (
    desired.software.source === 'bundle' && balancerImages(desired.loadBalancer).some((one) => !present?.includes(one))
  );
};

/** Says which steps need each input. A step that reads `desired.files`, or anything that is derived from it, belongs here. */
export const needs: Readonly<Record<Input, readonly Need[]>> = {
  'addon-files': namespaces,
  'addon-charts': addons,
  'network-files': [
    ...namespaces,
    { steps: [addonsReadable], isEnough: always },
    // A rotation restarts the workloads that these files define.
    { steps: [podNetwork], isEnough: (view, on) => keepsNetwork(view, on) && view.desired.keyRotation === undefined },
    { steps: [formerKeysCleared, trustPublished] },
  ],
  'network-chart': [{ steps: [podNetwork], isEnough: keepsNetwork }],
  patches: [
    {
      steps: [kubeadmPatches, trialPrepared, controlPlaneComponent, etcdMemberRun, nodeKubeletConfig, inventory],
      when: isPatched,
      isEnough: isAtRest,
    },
    { steps: [...NEED_MANIFESTS, ...START_MEMBERS], when: isPatched },
    renewalTimer,
  ],
  'component-files': [
    {
      steps: [componentFiles, componentFilesRemoved, trialPrepared, controlPlaneComponent, kubeadmConfigSettings],
      isEnough: isAtRest,
    },
    { steps: NEED_MANIFESTS, when: isOfControlPlane },
    renewalTimer,
  ],
  'registry-cas': [{ steps: [imageRegistries], isEnough: isSetUp }],
  containerd: [
    {
      steps: [containerdSettings],
      when: ({ desired }, on) => dropInsOf(desired.config, on).length > 0,
      isEnough: isSetUp,
    },
  ],
  'etcd-ca': [
    { steps: [clusterIdentity] },
    { steps: [rotationMoved], when: ({ desired }) => desired.rotation === undefined },
  ],
  repository: [
    {
      steps: [packages],
      when: (view, on) =>
        sourceFiles(view, on).some(({ path, content }) => factOf(view, on, 'files').text.get(path) !== content),
    },
    { steps: [...UPGRADES, packagesUpgraded] },
  ],
  bundle: [
    {
      steps: [bundlePrograms, runtimePrograms, containerRuntime, bundleImages, runtimeBesidePackages],
      isEnough: hasSoftware,
    },
    { steps: [nodeKubelet, kubeletService], when: hasOwnKubelet, isEnough: hasSoftware },
    { steps: [backupSchedule], when: (view, on) => lackingPrograms(view, on, 'backups').length > 0, isEnough: always },
    { steps: [kubeVip, loadBalancerPods], when: lacksBalancerImages },
    { steps: [etcdMemberRun], when: (view) => nextEtcd(view) !== null },
    { steps: [...UPGRADES, etcdPatched, presentImages, upgradeRemoved, trialPrepared] },
  ],
  // The inventory waits too, because a mistake that it records counts as applied.
  settings: [
    {
      steps: [kubeletConfig, nodeKubeletConfig, kubeProxyConfig, kubeVip, cloudController, inventory],
      isEnough: isAtRest,
    },
    { steps: RUN_KUBEADM },
  ],
};

/** Returns the inputs that no step may use. A mistake is excused if the cluster already has it, or is being rebuilt as its backup says. */
export function unusableIn(view: View): readonly Unusable[] {
  const { files, cluster } = view.desired;
  return (files.unusable ?? []).filter(
    ({ input, isMistake }) => !(isMistake && (cluster.seed !== null || isApplied(view, input))),
  );
}

function isApplied(view: View, input: Input): boolean {
  const { desired } = view;
  if (input === 'settings') return areMistakesApplied(view);
  const step = input === 'network-files' ? podNetwork : input === 'patches' ? kubeadmPatches : componentFiles;
  const places = step === podNetwork ? [OPERATOR] : desired.nodes.map(({ host }) => host);
  const known = places.filter((on) => isSetUp(view, on) && factProblem(step.bind({}, on).reads, view, on) === null);
  return known.length > 0 && known.every((on) => step.bind({}, on).judge(view).is === 'satisfied');
}
