import { etcdTagOf, lastStop, ownEtcd, stopBeforeNext } from '../../desired/etcd-versions.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { isUnknown } from '../../model/kubernetes/minors.ts';
import { compareVersions, isSameMinor, minorOf, parseVersion } from '../../model/version.ts';
import { manifestVersion } from '../../render/manifest.ts';
import { factIfKnown, textOn } from '../fact.ts';
import { statusOf } from './member-status.ts';

/** Returns the etcd version in the manifest that kubeadm generates for this member; null while this is unknown. */
export function wantedEtcd({ facts }: View, on: HostId): string | null {
  const running = factIfKnown(facts, on, 'manifests')?.running;
  return running?.is === 'made' ? manifestVersion(running.text) : null;
}

/** Returns the version of etcd that follows from cluster.yaml. Unlike {@link wantedEtcd}, it is known before a machine has the new kubeadm. */
export function configuredEtcd({ desired: { config } }: View, version = config.spec.kubernetesVersion): string {
  return etcdTagOf(config, version) ?? ownEtcd(version);
}

/**
 * Returns the minor version of etcd that some members still have to change to, for example `3.6`. Returns null when every reachable member already runs its
 * wanted minor version.
 */
export function nextEtcd(view: View): string | null {
  const next = view.desired.members.flatMap(({ host }) => {
    const [wanted, status] = [wantedEtcd(view, host), statusOf(view, host)];
    return wanted === null || status === null || isSameMinor(wanted, status.version) ? [] : `3.${minorOf(wanted)}`;
  });
  return next[0] ?? null;
}

/** Returns the version that the member runs, or that of its manifest while it does not answer; null when neither is known. */
export function presentEtcd(view: View, on: HostId): string | null {
  const manifest = textOn(view, on, paths.manifest);
  const version = statusOf(view, on)?.version ?? manifestVersion(manifest ?? '');
  return version !== null && parseVersion(version) !== null ? version : null;
}

/** Returns the machines that are leaving the cluster, and still have a running etcd member or etcd's manifest. */
export function leavingMembers(view: View): readonly HostId[] {
  return view.desired.leaving.map(({ host }) => host).filter((on) => presentEtcd(view, on) !== null);
}

/**
 * The Kubernetes version in cluster.yaml may bring a later minor version of etcd. Returns the etcd patch version, such as `3.5.32`, that all members must reach
 * before that upgrade. Returns null when etcd keeps its minor version.
 */
export function etcdStop(view: View): string | null {
  const hosts = [...view.desired.members.map(({ host }) => host), ...leavingMembers(view)];
  const [oldest] = hosts.flatMap((on) => presentEtcd(view, on) ?? []).toSorted(compareVersions);
  return oldest !== undefined && minorOf(oldest) < minorOf(configuredEtcd(view)) ? lastStop(oldest) : null;
}

/** The reason why a member cannot change to another version of etcd, and the advice for the user. */
export interface EtcdObstacle {
  message: string;
  action: string;
  /** The intermediate version that the member needs first. Absent when no such version helps. */
  first?: string;
}

/**
 * Returns why a member cannot change to the etcd version `to`; null when it can, or when either version is unknown.
 * etcd upgrades one minor version at a time, and each upgrade must start from a minimum patch version. `planned` is a patch version that the member will get
 * before it changes to `to`.
 * A downgrade is possible only while the data has the older format. The data keeps that format until all members have the newer version. `etcdctl downgrade
 * enable` brings the older format back.
 */
export function etcdObstacle(view: View, on: HostId, to: string, planned: string | null = null): EtcdObstacle | null {
  const status = statusOf(view, on);
  if (status === null || parseVersion(to) === null || isSameMinor(status.version, to)) return null;
  const { version, storageVersion = version } = status;
  const [present, wanted] = [minorOf(version), minorOf(to)];
  if (wanted < present) return minorOf(storageVersion) <= wanted ? null : cannotGoBack(on, version, wanted);
  const stop = stopBeforeNext(version);
  const { etcd, kubernetesVersion } = view.desired.config.spec;
  if (lastStop(version) === null && etcd.imageTag === undefined && isUnknown(kubernetesVersion))
    return unknownUpgradePath(version, to, kubernetesVersion);
  if (stop !== null && stop !== planned)
    return goesFirst(
      stop,
      `etcd on ${on} is ${version}, and only ${stop} and later can be upgraded to 3.${present + 1}`,
    );
  if (wanted === present + 1) return null;
  const next = `3.${present + 1}.0`;
  const message = `etcd on ${on} is ${version}, and goes up one minor version at a time, not to 3.${wanted} at once`;
  return goesFirst(stopBeforeNext(next) ?? next, message);
}

/** The first minor version of etcd that cannot read the v2 requests of etcd 3.5. */
const WITHOUT_V2 = 7;

/**
 * etcd 3.7 and later crash when they replay v2 API requests from the write-ahead log. Returns the error for that case; the caller checks whether the log has
 * such requests. Returns null when the change to version `to` does not have this risk.
 */
export function replayObstacle(view: View, on: HostId, to: string): EtcdObstacle | null {
  const from = statusOf(view, on)?.version;
  if (from === undefined || minorOf(from) >= WITHOUT_V2 || !(minorOf(to) >= WITHOUT_V2)) return null;
  return {
    message: `etcd ${to} would crash on ${on}: the member has made no Raft snapshot since it was etcd 3.5, so it would replay requests that ${to} cannot read`,
    action: `Write spec.etcd.imageTag: v${stopBeforeNext(from) ?? from} into cluster.yaml, add { name: snapshot-count, value: "10" } to spec.etcd.extraArgs, and run keelson apply. Then take that argument out, together with the change to etcd ${to}.`,
  };
}

function goesFirst(first: string, message: string): EtcdObstacle {
  const action = `Write spec.etcd.imageTag: v${first} into cluster.yaml, and run keelson apply. Then change it to the version that you want.`;
  return { message, action, first };
}

function unknownUpgradePath(version: string, to: string, kubernetesVersion: string): EtcdObstacle {
  const message = `kubeadm ${kubernetesVersion} installs etcd ${to}, and this keelson does not know which version of 3.${minorOf(version)} may be upgraded to it`;
  return { message, action: `Keep the current etcd with spec.etcd.imageTag: v${version}, or install a newer keelson.` };
}

function cannotGoBack(on: HostId, version: string, wanted: number): EtcdObstacle {
  const message = `etcd on ${on} is ${version}, and etcd 3.${wanted} cannot read the data that all members have had since they became 3.${minorOf(version)}`;
  const action = `Put the old version back into cluster.yaml. Or run etcdctl downgrade enable 3.${wanted}, and ten seconds later the same command again: the members are downgraded one by one.`;
  return { message, action };
}
