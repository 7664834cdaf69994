import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';

export type Disk =
  | 'intact'
  /** etcd cannot start with the data. It is still a copy. */
  | 'damaged'
  /** The disk has nothing of the present cluster. */
  | 'empty'
  | 'unmounted'
  /** The machine does not answer, and may come back. */
  | 'unseen'
  /** The machine was named with `--destroyed`, or another one has its name. */
  | 'lost'
  /** An unfinished restore has moved the data aside. */
  | 'aside'
  /** An unfinished restore has put the backup's data there, and the vault lacks the new cluster id. */
  | 'replaced'
  /** The machine was named with `--destroyed`, and serves the cluster from before the restore. */
  | 'rival';

export interface KnownMember {
  host: HostId;
  disk: Disk;
  /** Whether it has a vote, or may have one. */
  votes: boolean;
  /** Whether its etcd answers, with or without a leader. */
  answers: boolean;
  /** Whether cluster.yaml lists it. keelson repairs and reads only those. */
  isListed: boolean;
  /** Whether a restore could start etcd there. */
  isSetUp: boolean;
}

export interface KnownEtcd {
  members: readonly KnownMember[];
  hasQuorum: boolean;
  isFirstApply: boolean;
}

export interface Way {
  /**
   * The first six lose no write. `finish` ends or undoes a restore, `survivor` loses the writes that its disks lack, `backup` all since the backup, and
   * `start-over` everything. `new-machines` is a backup for which no machine is left.
   */
  is:
    | 'stop-rival'
    | 'mount'
    | 'wait'
    | 'bring-back'
    | 'list-again'
    | 'replace'
    | 'finish'
    | 'survivor'
    | 'backup'
    | 'new-machines'
    | 'start-over';
  hosts: readonly HostId[];
  /** The way is only for the case that these machines are permanently lost. */
  ifLost: readonly HostId[];
  /** Set if the machines that come back are too few for a quorum, and only may have the newest data. */
  isTooFew?: true;
}

const way = (is: Way['is'], hosts: readonly HostId[] = []): Way => ({ is, hosts, ifLost: [] });
const hostsOf = (members: readonly KnownMember[]): readonly HostId[] => members.map(({ host }) => host);
const having = (members: readonly KnownMember[], ...disks: readonly Disk[]): readonly KnownMember[] =>
  members.filter(({ disk }) => disks.includes(disk));

/**
 * Ranks the ways to a whole etcd by what they lose, the least first. All advice about lost members and a lost quorum comes from here. No way gives up a disk
 * that may have the last copy of a write, unless it says that the machine must be permanently lost.
 */
export function waysOut(etcd: KnownEtcd): readonly Way[] {
  const { members, hasQuorum, isFirstApply } = etcd;
  const [rivals, unmounted] = [having(members, 'rival'), having(members, 'unmounted')];
  if (rivals.length > 0) return [way('stop-rival', hostsOf(rivals))];
  if (unmounted.length > 0 && !hasQuorum) return [way('mount', hostsOf(unmounted))];
  const voters = members.filter(({ votes }) => votes);
  const unseen = having(hasQuorum || isFirstApply ? members : voters, 'unseen');
  if (unseen.length === 0) return withoutWaiting(etcd);
  const given = members.map((one): KnownMember => (unseen.includes(one) ? { ...one, disk: 'lost' } : one));
  const otherwise = withoutWaiting({ ...etcd, members: given }, unseen);
  const isEnough = hasQuorum || having(voters, 'intact', 'unseen').length >= quorumOf(voters.length);
  // A restore that has begun needs no machine back, and itself refuses while one may still serve.
  if (otherwise[0]?.is === 'finish' && (!isEnough || having(members, 'replaced').length > 0)) return otherwise;
  const ifLost = hostsOf(unseen);
  const back = { ...way('bring-back', ifLost), ...(isEnough ? {} : { isTooFew: true as const }) };
  return [back, ...otherwise.map((one) => (one.is === 'list-again' ? one : { ...one, ifLost }))];
}

/** Ranks the ways for which no machine comes back. `givenUp` are the members that only this ranking takes for lost. */
function withoutWaiting({ members, hasQuorum, isFirstApply }: KnownEtcd, givenUp: readonly KnownMember[] = []): Way[] {
  const lost = having(members, 'lost');
  if (having(members, 'replaced').length > 0) return [way('finish')];
  if (isFirstApply && lost.length > 0) return [way('start-over', hostsOf(lost))];
  const voters = members.filter(({ votes }) => votes);
  const intact = having(voters, 'intact');
  const unlisted = intact.filter(({ isListed }) => !isListed);
  const needed = quorumOf(voters.length);
  if (hasQuorum || intact.length >= needed) {
    const stopped = unlisted.filter(({ answers }) => !answers);
    if (!hasQuorum && intact.length - stopped.length < needed) return [way('list-again', hostsOf(stopped))];
    const gone = lost.filter(({ isListed }) => isListed);
    if (hasQuorum || gone.length > 0) return [way('replace', hostsOf(gone))];
    return [way('wait', hostsOf(intact.filter(({ answers }) => !answers)))];
  }
  if (having(members, 'aside').length > 0) return [way('finish')];
  if (unlisted.length > 0) return [way('list-again', hostsOf(unlisted))];
  const copies = having(members, 'intact', 'damaged').filter(({ isListed }) => isListed);
  if (copies.length > 0) return [way('survivor', hostsOf(copies)), way('backup')];
  const replaced = givenUp.filter(({ isListed }) => isListed);
  const hasPlace = replaced.length === 0 || members.some(({ isSetUp }) => isSetUp);
  return [hasPlace ? way('backup') : way('new-machines', hostsOf(replaced))];
}

/** Whether etcd goes on with its present data on this way. */
export function keepsCluster({ is }: Way): boolean {
  return is === 'bring-back' || is === 'replace' || is === 'wait';
}
