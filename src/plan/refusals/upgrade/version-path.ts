import { staticPodComponents } from '../../../desired/components.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { pathWord } from '../../../model/shell-word.ts';
import { compareVersions, isSameMinor, minorOf } from '../../../model/version.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { lacksControlPlanes } from '../../../state/control-plane/control-plane.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { isUnreachable } from '../../../state/nodes/leaving-machine.ts';
import {
  intermediateMinors,
  joinedControlPlanes,
  savedBeforeUpgrade,
  versionChangeOf,
  versionsOfManifests,
} from '../../../state/software/upgrade.ts';
import { intermediateVersion } from '../../../steps/upgrade/new-programs.ts';
import { awaitedPrograms } from './awaited-programs.ts';

function leavingServers(view: View): readonly string[] {
  // A machine without control plane manifests runs no API server, so it is left out. Example: a machine was added with the new version, and removed again
  // before it ran any component.
  const hasNone = (host: HostId): boolean => {
    const node = factIfKnown(view.facts, host, 'node');
    return node !== undefined && staticPodComponents.every((name) => node?.manifests.has(name) === false);
  };
  return view.desired.leaving
    .filter(({ host, role }) => role === 'control-plane' && !isUnreachable(view, host) && !hasNone(host))
    .map(({ host }) => host);
}

/** The maximum number of minor versions that a kubelet may be behind the API servers. Both Kubernetes and `kubeadm upgrade apply` have this limit. */
const MOST_BEHIND = 3;

/**
 * Returns the nodes whose kubelet is too old for `kubeadm upgrade apply`. An unreachable machine does not count if it is being removed from the cluster,
 * because its Node is deleted before the upgrade.
 */
function kubeletsBehind(view: View, to: string): readonly string[] {
  const dead = new Set<string>(
    view.desired.leaving.filter(({ host }) => isUnreachable(view, host)).map(({ host }) => host),
  );
  return [...(liveCluster(view)?.nodes ?? [])]
    .filter(([name, { kubeletVersion }]) => !dead.has(name) && minorOf(to) - minorOf(kubeletVersion) > MOST_BEHIND)
    .map(([name, { kubeletVersion }]) => `${name} has ${kubeletVersion}`);
}

/** Describes a list of versions for a message, for example `v1.34.2 and 2 older`. */
function someOf(versions: readonly string[]): string {
  const [newest = 'none', ...others] = versions.toSorted((a, b) => compareVersions(b, a));
  return others.length === 0 ? `only ${newest}` : `${newest} and ${others.length} older`;
}

/** Refuses a change of version that Kubernetes does not support in one step. */
export function versionPath(view: View): readonly Finding[] {
  const change = versionChangeOf(view);
  if (change === null) return [];
  const { from, to } = change;
  // An etcd cluster without Kubernetes nodes may skip minor versions of Kubernetes. The refusal `upgrade.etcd` checks etcd's own version.
  if (view.desired.nodes.length === 0) return [...notOffered(view, to), ...awaitedPrograms(view, change)];
  if (lacksControlPlanes(view)) {
    const message = `no control plane is left, and the data of etcd is from ${from}`;
    const action = `Write spec.kubernetesVersion: ${from}, run keelson apply, which creates a control plane again, and upgrade afterwards.`;
    return [{ ...refusal('change.kubernetes-version', message), action }];
  }
  const minors = minorOf(to) - minorOf(from);
  const recorded = appliedInventory(view)?.kubernetesVersion ?? from;
  const way = intermediateMinors(view, change);
  if (minors > MOST_BEHIND) {
    const action = `Write a version of v1.${minorOf(from) + MOST_BEHIND} or older into spec.kubernetesVersion, apply it, and go on from there.`;
    const message = `${from} and ${to} are ${minors} minor versions apart, and kubelets may be at most ${MOST_BEHIND} behind their API servers`;
    return [{ ...refusal('change.kubernetes-version', message), action }];
  }
  const lacking = way.filter((minor) => intermediateVersion(view, minor) === undefined).map((minor) => `v1.${minor}`);
  if (lacking.length > 0) {
    const message = `from ${from} to ${to} control planes have to pass through ${lacking.join(' and ')}`;
    const { software } = view.desired;
    const alone = `write a version of ${lacking[0]} into spec.kubernetesVersion, apply it, and go on from there`;
    if (software.source !== 'bundle')
      return [{ ...refusal('change.kubernetes-version', message), action: `${alone.replace(/^w/, 'W')}.` }];
    const { directory, manifest } = software.bundle;
    const make = `keelson bundle create --content cluster --arch ${manifest.architecture} --kubernetes ${to} --from ${from} --out ${pathWord(directory)}`;
    return [
      {
        ...refusal('change.kubernetes-version', `${message}, which the bundle lacks`),
        action: `Run ${make}, which adds it to the bundle. Or ${alone}.`,
      },
    ];
  }
  const behind = kubeletsBehind(view, to);
  if (behind.length > 0) {
    const action = `Write spec.kubernetesVersion: ${recorded}, and apply it while these machines are on, or take them out of cluster.yaml. Upgrade or delete by hand the Nodes that cluster.yaml does not list.`;
    const message = `kubeadm does not upgrade a cluster to ${to} while kubelets are more than ${MOST_BEHIND} minor versions behind: ${behind.join(', ')}`;
    return [{ ...refusal('change.kubernetes-version', message), action }];
  }
  const leaving = minors === 0 ? [] : leavingServers(view);
  if (leaving.length > 0) {
    const names = leaving.join(', ');
    const action = `Put ${names} back into cluster.yaml until all machines have ${to}, or let it leave first, with spec.kubernetesVersion: ${from}.`;
    const message = `control planes that are being removed stay at ${from}, and kubelets must not be newer than their API servers: ${names}`;
    return [{ ...refusal('change.kubernetes-version', message), action }];
  }
  if (minors < 0 && !isWayOpen(view, to)) {
    const saved = `${savedBeforeUpgrade(view.desired.cluster.name, from)}TIME.backup`;
    // A colleague's upgrade is missing in both cluster.yaml and the vault.
    const first = isSameMinor(recorded, to) ? 'First check whether your cluster.yaml and vault are out of date. ' : '';
    const action = `${first}Put ${from} back into cluster.yaml. The only way to ${to} loses all data since the upgrade: keelson restore of the oldest file ${saved} beside cluster.yaml, as docs/guides/upgrading.md describes under "Rollback".`;
    const message = `all control planes have ${from}, and their data may no longer be compatible with ${to}`;
    return [{ ...refusal('change.kubernetes-version', message), action }];
  }
  return [...notOffered(view, to), ...awaitedPrograms(view, change)];
}

/** Returns a refusal if the package repository does not offer the version `to`. */
function notOffered(view: View, to: string): readonly Finding[] {
  const { software } = view.desired;
  if (software.source !== 'packages' || software.offered?.includes(to) !== false) return [];
  const { url } = software.repository;
  const message = `the package repository ${url} has no Kubernetes ${to}; it offers ${someOf(software.offered)}`;
  const action = `Write a repository that has ${to} into spec.software.repository.url (each public one has only one minor version), or choose another spec.kubernetesVersion.`;
  return [{ ...refusal('software.no-package', message), action }];
}

/**
 * Whether any control plane still has the older minor version, so that a return to it is possible. After the upgrade of the last control plane, etcd raises its
 * cluster version, and older members no longer start. The version in the vault is not used here, because the vault may be an old copy.
 */
function isWayOpen(view: View, to: string): boolean {
  return joinedControlPlanes(view).some(({ host }) =>
    versionsOfManifests(view, host).some((version) => isSameMinor(version, to)),
  );
}
