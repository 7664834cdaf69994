import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { factIfKnown } from '../fact.ts';
import { holdsData, presentMembers } from './new-member.ts';
import { restoredOn } from './restored-on.ts';

/**
 * A restore keeps a member's old data in a separate directory. Returns the names of these directories on the machine. Each name begins with the id of the etcd
 * cluster that wrote the data.
 */
export function keptOn(view: View, host: HostId): readonly string[] {
  return factIfKnown(view.facts, host, 'etcdData')?.kept ?? [];
}

/** Returns the files of a backup that an interrupted restore has left on the machine. */
export function copiedTo(view: View, host: HostId): readonly string[] {
  return factIfKnown(view.facts, host, 'etcdData')?.copied ?? [];
}

/** A restore moves the old etcd data aside. Returns the etcd cluster id of each such data directory on the machine. */
export function clustersAside(view: View, host: HostId): readonly string[] {
  return keptOn(view, host).map((name) => name.replace(/-\d+$/, ''));
}

/** Whether an interrupted restore has moved the member's data aside, and the member has no other data yet. */
export function isBetween(view: View, host: HostId): boolean {
  const { etcdClusterId } = view.desired.cluster;
  const data = factIfKnown(view.facts, host, 'etcdData');
  if (data === undefined || holdsData(view, host) || etcdClusterId === null) return false;
  return clustersAside(view, host).includes(etcdClusterId);
}

/**
 * Returns the machines on which an interrupted restore can be undone by putting the old etcd data back. The list is empty in two cases:
 * - The members that still have their old data are too few to form a quorum.
 * - A member may already have served the restored data. Controllers and kubelets have then seen its higher revisions. After an undo they would miss changes,
 *   because these would have lower revisions.
 */
export function canPutBack(view: View): readonly HostId[] {
  const members = membersBefore(view);
  const between = members.filter((host) => isBetween(view, host));
  return ableWithout(view, members, unlisted(view, between)) ? between : [];
}

/**
 * Returns the machines that are missing from cluster.yaml but are needed to undo an interrupted restore. Without their old etcd data, too few members would
 * have data for a quorum.
 */
export function missedBack(view: View): readonly HostId[] {
  const members = membersBefore(view);
  const former = unlisted(
    view,
    members.filter((host) => isBetween(view, host)),
  );
  return ableWithout(view, members, []) && !ableWithout(view, members, former) ? former : [];
}

/** Returns the members that the cluster had before the restore; an empty list when the restore cannot be undone. */
function membersBefore(view: View): readonly HostId[] {
  const { cluster, leaving } = view.desired;
  if (!isBootstrapped(cluster.phase) || cluster.etcdClusterId === null) return [];
  const former = leaving.flatMap(({ host, member, replaced }) => (member === null || replaced ? [] : [host]));
  const members = [...new Set([...presentMembers(view).map(({ host }) => host), ...former])];
  return members.some((host) => mayServeRestored(view, host)) ? [] : members;
}

function unlisted({ desired }: View, hosts: readonly HostId[]): readonly HostId[] {
  return hosts.filter((host) => !desired.members.some((member) => member.host === host));
}

/** Whether a quorum of `members` still has its etcd data from before the restore. The members in `stopped` are not counted. */
function ableWithout(view: View, members: readonly HostId[], stopped: readonly HostId[]): boolean {
  const able = members.filter((host) => !stopped.includes(host) && (holdsData(view, host) || isBetween(view, host)));
  return able.length >= quorumOf(members.length);
}

/** Whether this member may already have served clients from a restored backup, although the vault has not yet recorded the id of the restored etcd cluster. */
function mayServeRestored(view: View, host: HostId): boolean {
  const on = restoredOn(view);
  const data = factIfKnown(view.facts, host, 'etcdData');
  // The data of an unreachable machine cannot be inspected. But only one machine starts etcd with the restored data, and the vault names that machine (`on`).
  // If the vault names none, this member may have served clients, unless another machine has restored data that etcd has never used. Such unused data shows
  // that the restore has not started any member yet.
  if (data === undefined) return on === undefined ? !isUnused(view) : on === host;
  return isHalfRestored(view, host);
}

/** Whether the machine has data of an interrupted restore, and may have begun to serve that data. */
export function isHalfRestored(view: View, host: HostId): boolean {
  const { etcdClusterId } = view.desired.cluster;
  return etcdClusterId !== null && factIfKnown(view.facts, host, 'etcdData')?.insteadOf === etcdClusterId;
}

/** Whether a machine has restored data that no etcd has used yet. */
export function isUnused(view: View): boolean {
  return view.desired.members.some(({ host }) => hasUnused(view, host));
}

/** Whether the machine has restored data that etcd has never used. An interrupted restore leaves such data. */
export function hasUnused(view: View, host: HostId): boolean {
  return factIfKnown(view.facts, host, 'etcdData')?.restored !== undefined;
}

/**
 * Returns the etcd cluster id of the machine's data if it differs from the present id. Such data is from before a restore. Returns null if the ids are equal,
 * or if the data's id is unknown.
 */
export function formerCluster({ facts, desired }: View, host: HostId): string | null {
  const { etcdClusterId } = desired.cluster;
  const record = factIfKnown(facts, host, 'record');
  const recorded = record?.is === 'record' ? record.record.etcdClusterId : undefined;
  const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(host)?.status : undefined;
  const id = status?.is === 'ok' ? status.value.clusterId : recorded;
  return id === undefined || id === etcdClusterId ? null : id;
}
