import type { Leaving } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { isNodeOf, liveCluster } from '../cluster-view.ts';
import { memberLists } from '../etcd/member-lists.ts';
import { holdsData, isMember } from '../etcd/new-member.ts';
import { factIfKnown } from '../fact.ts';
import { hasLostRecord } from './known-machine.ts';
import { whyUnusable } from './unusable-machine.ts';

/** Error codes for a machine that does not answer. A machine with another host key, or one that refuses the login, does answer. */
const NO_ANSWER: readonly ErrorCode[] = ['host.unreachable', 'host.timeout'];

export function leavingMachine({ desired }: View, host: HostId): Leaving {
  const leaving = desired.leaving.find((machine) => machine.host === host);
  if (leaving === undefined) throw new KeelsonError('internal', `${host} is not to leave the cluster`);
  return leaving;
}

/**
 * Whether keelson treats the machine as unreachable: it does not answer now, or it did not answer earlier and was not tried again. A leaving machine that now
 * belongs to another cluster also counts as unreachable, and so does a leaving worker that keelson cannot change. Steps change nothing on such a machine.
 */
export function isUnreachable({ desired, facts }: View, host: HostId): boolean {
  // A replaced machine counts as unreachable, because the answers under its name come from the new machine.
  if (desired.leaving.some((machine) => machine.host === host && machine.replaced)) return true;
  const fact = facts.hosts.get(host)?.machine;
  if (fact === undefined || isOthers({ desired, facts }, host)) return true;
  if (fact.is === 'unknown' && fact.code !== undefined && NO_ANSWER.includes(fact.code)) return true;
  const isWorker = desired.leaving.some((machine) => machine.host === host && machine.role === 'worker');
  return isWorker && whyUnusable({ desired, facts }, host) !== null;
}

/** Whether keelson's record on a leaving machine (`/etc/keelson/host.json`) names another cluster. */
function isOthers({ desired, facts }: View, host: HostId): boolean {
  const record = factIfKnown(facts, host, 'record');
  if (record?.is !== 'record' || desired.cluster.uid === null) return false;
  return record.record.clusterUid !== desired.cluster.uid && desired.leaving.some((machine) => machine.host === host);
}

/** Returns the leaving machine's entry in etcd's member list; null when the list has no such entry, `unknown` when no trustworthy list is available. */
export function listedAs(view: View, leaving: Leaving): EtcdMember | null | 'unknown' {
  const { member, host, replaced } = leaving;
  // If the replacement machine has etcd data, it has already joined. The list entry with this name then belongs to the replacement, not to the leaving machine.
  if (member === null || (replaced && holdsData(view, host))) return null;
  const lists = memberLists(view);
  if (lists.length === 0) return 'unknown';
  for (const members of lists) {
    const entry = members.find((listed) => isMember(listed, member));
    if (entry !== undefined) return entry;
  }
  return null;
}

/**
 * Whether the removal is complete, so that the vault may forget the machine. The cluster must have no trace of the machine. If the machine answers, it must
 * also have no record of the cluster.
 */
export function hasLeft(view: View, leaving: Leaving): boolean {
  const { host, role } = leaving;
  const cluster = liveCluster(view);
  const node = cluster?.nodes.get(host);
  if (role !== 'etcd' && (cluster === null || (node !== undefined && isNodeOf(leaving, node)))) return false;
  if (listedAs(view, leaving) !== null) return false;
  if (isUnreachable(view, host)) return true;
  return factIfKnown(view.facts, host, 'record')?.is === 'absent' && !hasLostRecord(view, host);
}
