import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { compareVersions, isSameMinor, parseVersion } from '../../model/version.ts';
import { wasEverComplete } from '../cluster-complete.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { factIfKnown, fileExists, textOn } from '../fact.ts';
import { isInMaintenance } from '../nodes/cordoned.ts';
import { needsManualInstall } from './awaited-programs.ts';
import {
  changeFrom,
  hasToJoinAgain,
  kubeletVersion,
  packagedVersions,
  type VersionChange,
  versionChangeOf,
} from './upgrade.ts';

/**
 * Returns the workers that still need an upgrade: their kubelet or packages differ from the version in cluster.yaml, or their upgrade has not finished. The map
 * gives the differing versions of each worker. The programs and the kubelet configuration of such a worker may be changed only by its upgrade.
 */
export const workersBehind = rememberedByIdentity(
  (view: View): ReadonlyMap<HostId, readonly string[]> =>
    new Map(
      joinedWorkers(view)
        .map((on) => [on, otherVersions(view, on)] as const)
        .filter(([on, versions]) => versions.length > 0 || isNotBack(view, on)),
    ),
);

/**
 * Returns the upgrade or downgrade that the workers still need to reach the version in cluster.yaml; null if no worker needs one. Workers in `except` are
 * ignored.
 */
export function workersChangeOf(view: View, except: ReadonlySet<HostId> = new Set()): VersionChange | null {
  const left = [...workersBehind(view)].filter(([on]) => !except.has(on));
  const to = view.desired.config.spec.kubernetesVersion;
  const versions = left.flatMap(([, own]) => own);
  // The remaining workers may all have the new version already, and only wait to become Ready or for their pods. Their old version is then unknown. `v0.0.0`
  // stands in for it, because their steps only need to tell an upgrade from a downgrade.
  return left.length === 0 ? null : (changeFrom(versions, to) ?? { from: 'v0.0.0', to });
}

/** Returns the change of version that is left for this machine; null when there is none. */
export function changeOn(view: View, on: HostId): VersionChange | null {
  const to = view.desired.config.spec.kubernetesVersion;
  return versionChangeOf(view) ?? changeFrom(workersBehind(view).get(on) ?? [], to);
}

/** Whether an upgrade has given the worker the configuration of the new version, but has not finished on that worker. */
export function isUnfinished(view: View, on: HostId): boolean {
  const settled = textOn(view, on, paths.upgradeSettled)?.trim();
  return settled === view.desired.config.spec.kubernetesVersion && isPreparedByApply(view, on);
}

/** Whether the worker's upgrade is unfinished because keelson still has to uncordon the Node, or to wait until the Node or its pods are ready. */
export function isNotBack(view: View, on: HostId): boolean {
  if (!isUnfinished(view, on)) return false;
  return isInMaintenance(view, on) || liveNodeNamed(view, desiredNode(view, on).name)?.ready === false;
}

/** Whether a worker still awaits its upgrade, and its installed kubelet differs in minor version from cluster.yaml. Such a kubelet may reject new settings. */
export function hasOldKubelet(view: View, on: HostId): boolean {
  const installed = factIfKnown(view.facts, on, 'tools')?.get('kubelet')?.version;
  if (installed === undefined || !workersBehind(view).has(on)) return false;
  return !isSameMinor(`v${installed}`, view.desired.config.spec.kubernetesVersion);
}

/** Whether `prepare` or `apply` has brought the files of this Kubernetes version to the machine. */
export function isPreparedFor(view: View, on: HostId, version: string): boolean {
  return textOn(view, on, paths.upgradePrepared)?.includes(`${version} `) === true;
}

/**
 * Whether an `apply` has begun to prepare the machine for an upgrade, according to the machine's marker file. Lines that begin with `staged` do not count,
 * because `keelson prepare` writes them.
 */
function isPreparedByApply({ facts }: View, on: HostId): boolean {
  const files = factIfKnown(facts, on, 'files');
  if (files === undefined || !fileExists(files, paths.upgradePrepared)) return false;
  return !/^(?:staged .*\n)+$/.test(files.text.get(paths.upgradePrepared) ?? '');
}

/**
 * Returns the workers that have joined the cluster. A worker whose Node was deleted is left out, because it gets the new Kubernetes version when it joins
 * again.
 */
function joinedWorkers(view: View): readonly HostId[] {
  if (appliedInventory(view) === undefined || !wasEverComplete(view)) return [];
  return view.desired.nodes
    .filter(
      ({ host, name, role }) =>
        role === 'worker' &&
        (liveCluster(view) === null || liveNodeNamed(view, name) !== undefined) &&
        view.facts.hosts.get(host)?.node.is === 'known' &&
        !hasToJoinAgain(view, host),
    )
    .map(({ host }) => host);
}

function otherVersions(view: View, on: HostId): readonly string[] {
  const { software, config } = view.desired;
  const to = config.spec.kubernetesVersion;
  const others = [kubeletVersion(view, on) ?? [], software.source === 'preinstalled' ? [] : packagedVersions(view, on)]
    .flat()
    .filter((version) => parseVersion(version) !== null && compareVersions(version, to) !== 0);
  // If the user installs the kubelet (`preinstalled`), any patch release of the wanted minor version is accepted. Once an `apply` has begun to upgrade the
  // machine, only the exact version is.
  const isChoice = needsManualInstall(view, on, 'kubelet') && !isPreparedByApply(view, on);
  return isChoice ? others.filter((version) => !isSameMinor(version, to)) : others;
}
