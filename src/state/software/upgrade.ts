import { componentManifests, staticPodComponents } from '../../desired/components.ts';
import type { Node } from '../../desired/nodes.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, isSameMinor, minorOf, parseVersion } from '../../model/version.ts';
import { manifestImage } from '../../render/manifest.ts';
import { trialIn } from '../../render/trial.ts';
import { wasEverComplete } from '../cluster-complete.ts';
import { liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { isControlPlane } from '../control-plane/control-plane.ts';
import { factIfKnown, textOn } from '../fact.ts';
import { needsManualInstall } from './awaited-programs.ts';

/** A change of the Kubernetes version. In an upgrade, `from` is the oldest version among the control planes. In a downgrade, it is the newest. */
export interface VersionChange {
  from: string;
  to: string;
}

/**
 * Returns the version change that cluster.yaml asks for, or that an interrupted apply has begun; null when everything except the workers has the wanted
 * version. Workers with an older version are normal, and `workers-behind.ts` handles them.
 */
export function versionChangeOf(view: View): VersionChange | null {
  const recorded = appliedInventory(view)?.kubernetesVersion;
  const { phase } = view.desired.cluster;
  if (recorded === undefined || phase !== 'handed-over' || !(view.desired.nodes.length === 0 || wasEverComplete(view)))
    return null;
  const to = view.desired.config.spec.kubernetesVersion;
  return changeFrom([recorded, ...versionsOfServers(view)], to) ?? changeFrom(versionsOfSettings(view), to);
}

/**
 * Returns the version of kube-proxy's image, if keelson's upgrade has set that image. An image that somebody else has chosen is ignored.
 * This matters when an unfinished upgrade is rolled back. The vault still records the old version, and the API servers may already be back at it. kube-proxy's
 * newer version is then the only sign that the cluster's settings still need the rollback.
 */
function versionsOfSettings(view: View): readonly string[] {
  const image = liveCluster(view)?.kubeProxy?.image;
  return joinedControlPlanes(view).flatMap(({ host }) => {
    const settled = textOn(view, host, paths.upgradeSettled)?.trim();
    return settled !== undefined && image?.endsWith(`:${settled}`) === true ? [settled] : [];
  });
}

/**
 * Returns the Kubernetes versions of the control planes, as their static pod manifests name them. If a control plane has no manifests, its kubelet's version is
 * used instead. That version counts only if it is of a later minor version than the one recorded in the vault.
 */
export function versionsOfServers(view: View): readonly string[] {
  const recorded = appliedInventory(view)?.kubernetesVersion;
  return joinedControlPlanes(view).flatMap(({ host }) => {
    const versions = versionsOfManifests(view, host);
    // With preinstalled software, the kubelet's version does not show the control plane's version, because users install the new kubelet before the upgrade.
    if (versions.length > 0 || recorded === undefined || view.desired.software.source === 'preinstalled')
      return versions;
    const kubelet = kubeletVersion(view, host);
    return kubelet !== null && minorOf(kubelet) > minorOf(recorded) ? [kubelet] : [];
  });
}

/**
 * Returns the intermediate minor versions between the oldest control plane and the wanted version. Control planes must pass through each of them. Workers may
 * skip versions, so the list is empty when only workers are behind.
 */
export function intermediateMinors(view: View, { to }: Pick<VersionChange, 'to'>): readonly number[] {
  const recorded = appliedInventory(view)?.kubernetesVersion ?? to;
  const oldest = Math.min(...[recorded, ...versionsOfServers(view)].map(minorOf));
  return Array.from({ length: Math.max(0, minorOf(to) - oldest - 1) }, (_, n) => oldest + 1 + n);
}

/**
 * Returns the upgrade or downgrade that brings all `versions` to `to`; null if all equal `to`. `from` is the oldest version for an upgrade, and the newest for
 * a downgrade.
 */
export function changeFrom(versions: readonly string[], to: string): VersionChange | null {
  const others = versions.filter((version) => compareVersions(version, to) !== 0).toSorted(compareVersions);
  const [oldest] = others;
  if (oldest === undefined) return null;
  return { from: compareVersions(oldest, to) < 0 ? oldest : (others.at(-1) ?? oldest), to };
}

/** Whether somebody has run `kubeadm reset` on the machine. Such a machine joins again after the upgrade, with the new version. */
export function hasToJoinAgain({ facts }: View, on: HostId): boolean {
  const node = factIfKnown(facts, on, 'node');
  if (node === undefined) return false;
  return node?.kubeletConfigured !== true && node?.kubeconfigs.has('kubelet') !== true;
}

/** Returns the control planes that kubeadm has already set up. Machines whose state is unknown are left out. */
export function joinedControlPlanes(view: View): readonly Node[] {
  return view.desired.nodes.filter(
    ({ host, role }) =>
      role === 'control-plane' && view.facts.hosts.get(host)?.node.is === 'known' && isControlPlane(view, host),
  );
}

/**
 * Returns the versions of the control plane's components, from the images in their manifests. Images without a version are skipped. A component in a trial has
 * the version that it emulates.
 */
export function versionsOfManifests({ facts }: View, on: HostId): readonly string[] {
  const files = factIfKnown(facts, on, 'files');
  if (files === undefined) return [];
  return staticPodComponents.flatMap((name) => {
    const manifest = files.text.get(componentManifests[name]);
    const version = trialIn(manifest)?.from ?? versionOfImage(manifest);
    return version === null ? [] : [version];
  });
}

function versionOfImage(manifest: string | undefined): string | null {
  const tag = /:(v\d+\.\d+\.\d+)[^:/]*$/.exec(manifest === undefined ? '' : (manifestImage(manifest) ?? ''))?.[1];
  return tag ?? null;
}

/**
 * Returns the version of the kubelet that runs on the machine. While no API server answers, returns the version of the installed program instead. Null when
 * neither is known.
 */
export function kubeletVersion(view: View, on: HostId): string | null {
  const node = view.desired.nodes.find(({ host }) => host === on);
  const running = node === undefined ? undefined : liveNodeNamed(view, node.name)?.kubeletVersion;
  if (running !== undefined && parseVersion(running) !== null) return running;
  const program = factIfKnown(view.facts, on, 'tools')?.get('kubelet')?.version;
  return program === undefined ? null : `v${program}`;
}

/** Returns the file name prefix of the backup that `apply` makes before an upgrade to the version `to`. */
export function savedBeforeUpgrade(cluster: string, to: string): string {
  return `${cluster}-before-${to}-`;
}

/**
 * Returns the versions of the kubelet and kubeadm packages, if the package manager reports them. A package whose installation was interrupted has no version,
 * and appears as just `v`.
 */
export function packagedVersions(view: View, on: HostId): readonly string[] {
  const tools = factIfKnown(view.facts, on, 'tools');
  if (tools === undefined) return [];
  return ['kubelet', 'kubeadm'].flatMap((name) => {
    const packaged = tools.get(name)?.packaged;
    return packaged === undefined ? [] : `v${packaged}`;
  });
}

/** Whether a machine with this version needs no further change. That is the case if the version is `to`, or is newer in an upgrade, or older in a downgrade. */
export function hasReached(version: string, { from, to }: VersionChange): boolean {
  const way = Math.sign(compareVersions(to, from));
  return Math.sign(compareVersions(version, to)) !== -way;
}

/** Whether the change leads to an older version. */
export function isDowngrade({ from, to }: VersionChange): boolean {
  return compareVersions(to, from) < 0;
}

/** Whether all components and the kubelet of a control plane have the wanted version, or one beyond it. */
export function isControlPlaneAt(view: View, on: HostId, change: VersionChange): boolean {
  const versions = versionsOfManifests(view, on);
  // With preinstalled software, the user installs the new kubelet. Until the user has done so, the old kubelet keeps running, so its version is ignored here.
  const kubelet = needsManualInstall(view, on, 'kubelet') ? change.to : kubeletVersion(view, on);
  return (
    versions.length === staticPodComponents.length &&
    kubelet !== null &&
    [...versions, kubelet].every((version) => hasReached(version, change))
  );
}

/**
 * Whether an apply has already started this upgrade: a control plane has the new version, or has been prepared for it. From then on, the upgrade itself may be
 * the reason why a component is down, and only finishing the upgrade repairs that.
 */
export function hasBegun(view: View, change: VersionChange): boolean {
  if (versionsOfServers(view).includes(change.to)) return true;
  return view.desired.nodes.some(({ host, role }) => {
    const prepared = textOn(view, host, paths.upgradePrepared);
    return (
      role === 'control-plane' &&
      (prepared?.split('\n').some((line) => line.startsWith(`${change.to} `)) === true ||
        isControlPlaneAt(view, host, change))
    );
  });
}

/** Whether the node must be drained before its kubelet changes. Kubernetes does not support changing a kubelet's minor version while pods run on the node. */
export function needsDrain(view: View, on: HostId, to: string): boolean {
  const present = needsManualInstall(view, on, 'kubelet') ? null : kubeletVersion(view, on);
  if (view.desired.nodes.length <= 1 || present === null) return false;
  // `spec.upgrade.onDrainedNode` expects a drained node, so with that command even a patch upgrade drains the node.
  return !isSameMinor(present, to) || (present !== to && view.desired.config.spec.upgrade?.onDrainedNode !== undefined);
}
