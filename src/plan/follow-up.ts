import { argumentOwners, placedEntries } from '../config/extra-args.ts';
import { hasNewChain } from '../desired/company-ca.ts';
import { hasTwoCas } from '../desired/key-rotation.ts';
import { configuredTrial } from '../desired/trial.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { kubeadmBegan } from '../state/cluster-complete.ts';
import { joinsOrLeaves, replacements } from '../state/control-plane/lost-control-plane.ts';
import { factIfKnown } from '../state/fact.ts';
import { renewsEtcdCa } from '../state/keys/ca-renewal.ts';
import {
  awaitsRestoredData,
  hasOwnKeys,
  isLastState,
  nextPass,
  noteIn,
  recordedEncryption,
  wantedResources,
} from '../state/keys/encryption.ts';
import { hasExpiredServer } from '../state/keys/expired-server.ts';
import { formerKeyStillSigns, leaverMayPublish } from '../state/keys/kubelet-keys.ts';
import { isKnown } from '../state/last-applied.ts';
import { isUnreachable } from '../state/nodes/leaving-machine.ts';
import { situationOf } from '../state/situation.ts';
import { awaitedOn } from '../state/software/awaited-programs.ts';
import { workersBehind } from '../state/software/workers-behind.ts';
import { encryptionFilePlaced, encryptionFilesRemoved } from '../steps/encryption/encryption-file.ts';
import { encryptionKept } from '../steps/encryption/encryption-kept.ts';
import { encryptionInUse, encryptionMoved } from '../steps/encryption/encryption-moved.ts';
import { formerValuesCleared, objectsRewritten } from '../steps/encryption/objects-rewritten.ts';
import { apiServerCertificate } from '../steps/kubernetes/control-plane/api-server-certificate.ts';
import { apiServersBack } from '../steps/kubernetes/control-plane/api-servers-back.ts';
import { clusterKeys } from '../steps/kubernetes/control-plane/cluster-keys.ts';
import { controlPlaneJoin } from '../steps/kubernetes/kubeadm/control-plane-join.ts';
import { kubeadmInit } from '../steps/kubernetes/kubeadm/kubeadm-init.ts';
import { objectsChecked } from '../steps/kubernetes/kubeadm/objects-put-back.ts';
import { kubeletFiles } from '../steps/kubernetes/kubelet/kubelet-files.ts';
import type { FollowUp } from '../steps/lib/types.ts';
import { controlPlaneUpgraded } from '../steps/upgrade/control-plane-upgraded.ts';
import { etcdPatched } from '../steps/upgrade/etcd-patch.ts';
import { joinsWithVersion } from '../steps/upgrade/joins-with-version.ts';
import { packagesUpgraded } from '../steps/upgrade/next-packages.ts';
import { clusterSettingsUpgraded, nodeSettingsUpgraded } from '../steps/upgrade/settings-upgraded.ts';
import { upgradePrepared } from '../steps/upgrade/upgrade-prepared.ts';
import { versionRecorded } from '../steps/upgrade/version-recorded.ts';
import { workerUpgraded } from '../steps/upgrade/worker-upgraded.ts';
import { inventory, unlistedIn } from '../steps/vault/inventory.ts';
import { excludedControlPlanes, excludedNodes } from './excluded-nodes.ts';
import type { Intent, PlannedStep } from './types.ts';

type Kind = Pick<PlannedStep, 'kind'>;

export interface FollowUpReason {
  /**
   * This reason for a further plan is checked only if the current plan has a step of one of these kinds. If absent, the reason is checked for every non-empty
   * plan of `apply`.
   */
  after?: readonly Kind[];
  /** Returns the work that is left; false when there is none. */
  left: (view: View, intent: Intent) => FollowUp | false;
}

const ENCRYPTING = [
  encryptionMoved,
  encryptionKept,
  encryptionFilePlaced,
  encryptionInUse,
  encryptionFilesRemoved,
  objectsRewritten,
  formerValuesCleared,
];

const UPGRADING = [
  controlPlaneUpgraded,
  clusterSettingsUpgraded,
  nodeSettingsUpgraded,
  versionRecorded,
  workerUpgraded,
  packagesUpgraded,
];

/** Whether the step belongs to a change of the Kubernetes version. */
export function isOfUpgrade({ kind }: Kind): boolean {
  return [...UPGRADING, upgradePrepared, etcdPatched, joinsWithVersion].some((step) => step.kind === kind);
}

const when = (condition: string, hosts: readonly HostId[] = []): FollowUp => ({ when: condition, hosts });

/** Returns the reason of a mode whose plan is always followed by another. */
export const followsWhen = (condition: string): FollowUpReason => ({ left: () => when(condition) });

/** The work that steps leave for a follow-up plan, whichever workflow has listed them. */
export const leftBySteps: readonly FollowUpReason[] = [
  { left: (view) => awaitsRestoredData(view) && when('etcd has the data of the backup') },
  { after: ENCRYPTING, left: (view) => hasNextPass(view) && when('this pass of the encryption is complete') },
  { after: [apiServersBack], left: (view) => when('an API server is ready', joiningOrLeaving(view)) },
  { left: whenKubeletsAreInstalled },
  { after: UPGRADING, left: whenUpgraded },
  { after: [apiServerCertificate], left: (view) => upgradeAwaitsRenewal(view) && when('the certificates are renewed') },
  { after: [clusterKeys], left: ({ desired }) => hasNewChain(desired) && when('the vault has the new chain') },
  // During a CA rotation a join needs a follow-up plan, because kubeadm writes only one of the two CAs into the kubeconfigs of a new control plane.
  {
    after: [controlPlaneJoin],
    left: ({ desired }) => hasTwoCas(desired) && when('the new control planes have joined'),
  },
  {
    after: [kubeadmInit, controlPlaneJoin],
    left: (view) => differsFromKubeadm(view) && when('the new control planes have joined'),
  },
  { left: (view) => situationOf(view).etcd === 'stopped' && when('etcd runs again', hostsOf(view.desired.leaving)) },
  {
    after: [inventory],
    left: (view) => formerKeyStillSigns(view) && when('no control plane signs with the old keys'),
  },
  { after: [inventory], left: (view) => leaverMayPublish(view) && when('no control plane publishes outdated CAs') },
  { after: [inventory], left: (view) => isRestored(view) && when('the restored cluster answers') },
  { after: [inventory], left: whenBootstrapped },
  // The settings in an object or a file can be compared with cluster.yaml only when it exists.
  { after: [objectsChecked], left: () => when('the missing objects are back') },
  { after: [kubeletFiles], left: () => when('the kubelet’s files are back') },
  { left: (view) => renewsEtcdCa(view) && when('etcd has the new certificate of its CA') },
  { left: (view) => awaitsEtcd(view) && when('etcd answers again') },
];

/** Returns the work that a plan with these steps leaves for a further plan; undefined when it leaves none. */
export function followUpOf(
  steps: readonly Kind[],
  view: View,
  intent: Intent,
  reasons = leftBySteps,
): FollowUp | undefined {
  const kinds = new Set(steps.map(({ kind }) => kind));
  for (const { after, left } of reasons) {
    const applies = after?.some(({ kind }) => kinds.has(kind)) ?? (intent.kind === 'apply' && kinds.size > 0);
    const later = applies && left(view, intent);
    if (later !== false) return later;
  }
  return undefined;
}

/**
 * Whether cluster.yaml sets a component's flag for only one control plane, or removes a flag (`value: null`). `kubeadm init` and `kubeadm join` can only set
 * flags that all control planes share, and know nothing of a trial. So keelson makes these changes in a later plan.
 */
function differsFromKubeadm({ desired }: View): boolean {
  const entries = argumentOwners.flatMap((of) => placedEntries(desired.config, of));
  const isOwn = entries.some(({ value, host }) => value === null || host !== undefined);
  return isOwn || configuredTrial(desired.config) !== undefined;
}

/**
 * Whether a change of the encryption at rest may need a further pass after this plan. Such a change has up to three passes: `read`, `write` and `drop`. After a
 * restore from a backup, a further pass is always possible, because keelson learns only from the running etcd which keys the restored data needs.
 */
function hasNextPass(view: View): boolean {
  const state = nextPass(view)?.state ?? recordedEncryption(view);
  return state !== undefined && !(isLastState(view.desired, state) && view.desired.cluster.seed === null);
}

/**
 * Whether work on encryption at rest, such as a stage of a key rotation, must wait because etcd does not answer. For example, etcd's certificates may have
 * expired.
 */
function awaitsEtcd(view: View): boolean {
  const { desired } = view;
  if (noteIn(view) !== undefined || desired.controlPlanes.size === 0 || hasOwnKeys(desired)) return false;
  // At this point, etcd is known not to answer. If the cluster uses encryption at rest, a change to the encryption may be unfinished. Only keelson's record in
  // etcd can show that, so a further plan is needed once etcd answers.
  return recordedEncryption(view) !== undefined || wantedResources(desired).length > 0;
}

/** Returns the machines that can join or leave only while an API server answers. A dead etcd machine can leave without an API server. */
function joiningOrLeaving(view: View): readonly HostId[] {
  const joining = view.desired.nodes.filter(({ host }) => !isKnown(view, host));
  const leaving = view.desired.leaving.filter(({ host, role }) => role !== 'etcd' || !isUnreachable(view, host));
  return [...new Set(hostsOf([...joining, ...leaving]))];
}

/** Names the machines on which the user must install the kubelet. The next plan is refused until the user has done so. */
function whenKubeletsAreInstalled(view: View, intent: Intent): FollowUp | false {
  const held = excludedNodes(view, intent);
  if (excludedControlPlanes(view, held).length > 0) return false;
  const isDue = (on: HostId): boolean => situationOf(view).goal === 'upgrade' || workersBehind(view).has(on);
  const hosts = awaitedOn(view, 'kubelet').filter((on) => !held.has(on) && isDue(on));
  const { kubernetesVersion } = view.desired.config.spec;
  return hosts.length > 0 && when(`you have installed the kubelet ${kubernetesVersion}`, hosts);
}

/** After an upgrade, the next plan applies the other changes in cluster.yaml, and installs the remaining software on the upgraded workers. */
function whenUpgraded(view: View, intent: Intent): FollowUp | false {
  const held = excludedNodes(view, intent);
  if (excludedControlPlanes(view, held).length > 0) return false;
  const { machines, away } = view.desired;
  const first = replacements(view);
  const isUpgrade = situationOf(view).goal === 'upgrade';
  const joining = machines.map(({ id }) => id).filter((id) => isUpgrade && !isKnown(view, id) && !first.includes(id));
  const isWhole = held.size + away.length === 0 && !(isUpgrade && joinsOrLeaves(view));
  return when(isWhole ? 'the whole cluster has the new version' : 'the upgrades of this plan are done', joining);
}

/** Whether the cluster is being rebuilt from a backup. Its settings can then be compared with cluster.yaml only once an API server runs. */
function isRestored({ desired }: View): boolean {
  return desired.cluster.seed !== null && desired.nodes.length > 0;
}

/**
 * Returns the work that is left to a second plan, after the bootstrap is complete. An interrupted first apply may have set up machines that cluster.yaml no
 * longer lists; the second plan removes them. It also repairs whatever has changed on control planes since kubeadm first ran on them.
 */
function whenBootstrapped(view: View): FollowUp | false {
  const hasBegun = (host: HostId): boolean => {
    const node = factIfKnown(view.facts, host, 'node');
    return node !== undefined && kubeadmBegan(node);
  };
  const isResumed = situationOf(view).goal === 'bootstrap' && [...view.desired.controlPlanes.keys()].some(hasBegun);
  const unlisted = unlistedIn(view);
  return (isResumed || unlisted.length > 0) && when('the first apply has ended', unlisted);
}

function hostsOf(machines: readonly { host: HostId }[]): readonly HostId[] {
  return machines.map(({ host }) => host);
}

function upgradeAwaitsRenewal(view: View): boolean {
  return (
    situationOf(view).goal === 'upgrade' &&
    [...view.desired.controlPlanes.keys()].some((on) => hasExpiredServer(view, on))
  );
}
