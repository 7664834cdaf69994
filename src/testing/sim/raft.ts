import type { HostId } from '../../model/ids.ts';
import type { Rng } from './random.ts';

export interface SimMember {
  readonly name: string;
  readonly id: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  /** Set for a learner. A learner receives the log, but does not vote and does not serve clients. */
  readonly learner?: true;
}

/** An entry of the Raft log. All members that have an entry share the same object, so entries are compared by identity. */
export interface Entry {
  readonly term: number;
  readonly key: string;
  readonly value: string;
}

/** The contents of a member's data directory. */
export interface MemberData {
  readonly clusterId: string;
  readonly memberId: string;
  members: readonly SimMember[];
  term: number;
  log: Entry[];
  /** The ids of the members that have published their name and client URLs. */
  published: ReadonlySet<string>;
}

interface Leader {
  host: HostId;
  term: number;
  /** The length of each member's log, as far as this leader knows. */
  progress: Map<string, number>;
}

export interface RaftWorld {
  readonly nowMs: () => number;
  readonly rng: Rng;
  /** Returns the data of all running members, by machine. */
  readonly running: () => ReadonlyMap<HostId, MemberData>;
  readonly connected: (a: HostId, b: HostId) => boolean;
  /** Called when a member's log is shorter than the leader has recorded for it. Real etcd panics in this case. */
  readonly panic: (host: HostId) => void;
  readonly writesLost: (what: string) => void;
}

/** The minimum election timeout. The actual timeout is random, up to twice as long. */
const ELECTION_MS = 1000;

/**
 * Simulates the parts of Raft that acknowledged writes depend on: terms, elections that the most up-to-date log wins, replication to reachable members, and
 * quorum. The state is updated lazily, when `settle` is called.
 */
export class SimRaft {
  readonly #world: RaftWorld;
  readonly #leaders = new Map<string, Leader>();
  readonly #leaderlessSince = new Map<string, number>();
  /** Every acknowledged write with its index in the log, by cluster id. */
  readonly #acknowledged = new Map<string, { index: number; entry: Entry }[]>();
  /** The ids of the clusters that have ever elected a leader, and so have had a quorum. */
  readonly elected = new Set<string>();
  #lossReported = false;

  constructor(world: RaftWorld) {
    this.#world = world;
  }

  /** Copies the record of acknowledged writes and elections from another simulation. */
  adopt(other: SimRaft): void {
    for (const [id, acks] of other.#acknowledged) this.#acknowledged.set(id, [...acks]);
    for (const id of other.elected) this.elected.add(id);
  }

  settle(): void {
    const running = this.#world.running();
    const clusters = new Set([...running.values()].map((d) => d.clusterId));
    for (const clusterId of clusters) this.#settleCluster(clusterId, running);
  }

  leaderOf(clusterId: string): HostId | null {
    return this.#leaders.get(clusterId)?.host ?? null;
  }

  /** Whether the member is a voter in a working quorum: it is the leader, or is connected to the leader. */
  serves(host: HostId): boolean {
    const data = this.#world.running().get(host);
    return data !== undefined && !isLearner(data) && this.leaderFor(host) !== null;
  }

  /** Returns the members that would win an election now. */
  candidates(): HostId[] {
    const running = this.#world.running();
    return [...running].filter(([host, data]) => this.#wouldWin(host, data, running)).map(([host]) => host);
  }

  /** Returns the leader as this voter or learner sees it; null when it sees none. The leader sees itself. */
  leaderFor(host: HostId): HostId | null {
    const running = this.#world.running();
    const data = running.get(host);
    const leader = data === undefined ? undefined : this.#leaders.get(data.clusterId);
    if (data === undefined || leader === undefined || this.#isExpelled(host, data)) return null;
    const hears = leader.host === host || (running.has(leader.host) && this.#world.connected(leader.host, host));
    return hears ? leader.host : null;
  }

  /** Writes through a member. Returns true when a quorum has the write, which is then acknowledged. */
  propose(through: HostId, key: string, value: string): boolean {
    const { leader, leading } = this.#ledFrom(through);
    if (leader === undefined || leading === undefined) return false;
    const entry: Entry = { term: leader.term, key, value };
    leading.log.push(entry);
    leader.progress.set(leading.memberId, leading.log.length);
    let holders = 1;
    for (const [host, follower] of this.#world.running()) {
      if (host === leader.host || !this.#follows(follower, leading) || !this.#world.connected(leader.host, host))
        continue;
      if (this.#replicate(host, follower, leading, leader) && !isLearner(follower)) holders += 1;
    }
    if (holders < quorum(leading)) return false;
    const acks = this.#acknowledged.get(leading.clusterId) ?? [];
    acks.push({ index: leading.log.length - 1, entry });
    this.#acknowledged.set(leading.clusterId, acks);
    return true;
  }

  /** Adds a learner. Returns false when there is no quorum, or when the cluster already has a learner. */
  addLearner(through: HostId, member: SimMember): boolean {
    const { leading } = this.#ledFrom(through);
    if (leading === undefined || leading.members.some((m) => m.learner)) return false;
    leading.members = [...leading.members, { ...member, learner: true }];
    return this.propose(through, ' member', member.id);
  }

  /** Promotes a learner to a voter. Returns false unless the learner has caught up with the leader's log. */
  promote(through: HostId, memberId: string): boolean {
    const { leading } = this.#ledFrom(through);
    const member = leading?.members.find((m) => m.id === memberId);
    if (leading === undefined || member?.learner === undefined) return false;
    const own = [...this.#world.running().values()].find((d) => d.memberId === member.id);
    if (own === undefined || own.log.length < leading.log.length) return false;
    const { learner: _learner, ...voter } = member;
    leading.members = leading.members.map((m) => (m === member ? voter : m));
    return this.propose(through, ' promoted', member.id);
  }

  /**
   * Removes a member. As in etcd's strict reconfiguration check, the remaining voters must still have a quorum. This check is skipped for a learner, because it
   * has no vote.
   */
  removeMember(through: HostId, memberId: string): 'removed' | 'unknown' | 'unhealthy' {
    const { leading } = this.#ledFrom(through);
    if (leading === undefined) return 'unhealthy';
    const member = leading.members.find((m) => m.id === memberId);
    if (member === undefined) return 'unknown';
    const rest = leading.members.filter((m) => m !== member);
    const running = [...this.#world.running()];
    const active = running.filter(([host, data]) => this.#votes(data, leading) && this.serves(host));
    const left = active.filter(([, data]) => data.memberId !== memberId).length;
    const voters = rest.filter((m) => m.learner === undefined).length;
    if (member.learner === undefined && (voters === 0 || left < Math.floor(voters / 2) + 1)) return 'unhealthy';
    // The removal must be committed by a quorum of the old membership.
    if (!this.propose(through, ' removed', memberId)) return 'unhealthy';
    for (const [host, data] of running)
      if (data.clusterId === leading.clusterId && this.#world.connected(through, host)) data.members = rest;
    leading.members = rest;
    return 'removed';
  }

  /** Changes a member's peer URL. Returns false when the change fails, for example because another member has that URL. */
  updateMember(through: HostId, memberId: string, peerUrl: string): boolean {
    const { leading } = this.#ledFrom(through);
    const member = leading?.members.find((m) => m.id === memberId);
    const isTaken = leading?.members.some((m) => m !== member && m.peerUrl === peerUrl);
    if (leading === undefined || member === undefined || isTaken) return false;
    leading.members = leading.members.map((m) => (m === member ? { ...m, peerUrl } : m));
    return this.propose(through, ' updated', member.id);
  }

  /** Returns the members that are still running although they were removed from the cluster. Such members exit by themselves. */
  expelled(): HostId[] {
    return [...this.#world.running()].flatMap(([host, data]) => (this.#isExpelled(host, data) ? [host] : []));
  }

  /** Whether the member knows that it was removed from the cluster. A member that was unreachable at the time learns it when it reconnects to the leader. */
  #isExpelled(host: HostId, data: MemberData): boolean {
    const unknownTo = ({ members }: MemberData): boolean =>
      members.length > 0 && !members.some((m) => m.id === data.memberId);
    const { leader, leading } = this.#led(data.clusterId);
    if (unknownTo(data)) return true;
    return leader !== undefined && leading !== undefined && leader.host !== host
      ? unknownTo(leading) && this.#world.connected(leader.host, host)
      : false;
  }

  /** Returns a cluster's leader, and its data while it runs. */
  #led(clusterId: string): { leader?: Leader | undefined; leading?: MemberData | undefined } {
    const leader = this.#leaders.get(clusterId);
    return { leader, leading: leader && this.#world.running().get(leader.host) };
  }

  /** Returns the leader of a member that serves, and nothing for any other member. */
  #ledFrom(through: HostId) {
    return this.#led(this.serves(through) ? (this.#world.running().get(through)?.clusterId ?? '') : '');
  }

  /** Transfers the leadership to another member. That member must have the current leader's whole log. */
  moveLeader(from: HostId, memberId: string): boolean {
    const running = this.#world.running();
    const clusterId = running.get(from)?.clusterId ?? '';
    const leader = this.#leaders.get(clusterId);
    const target = [...running].find(([, data]) => data.memberId === memberId && data.clusterId === clusterId);
    if (leader?.host !== from || target === undefined) return false;
    const [host, data] = target;
    if (isLearner(data) || !this.#world.connected(from, host) || !this.#wouldWin(host, data, running)) return false;
    this.#lead(host, data, leader.term + 1);
    return true;
  }

  /** Returns the number of acknowledged writes that are missing from a member's log. */
  missingIn(data: MemberData): number {
    return (this.#acknowledged.get(data.clusterId) ?? []).filter(({ index, entry }) => data.log[index] !== entry)
      .length;
  }

  /** Returns the acknowledged writes that a member's log contains. */
  acknowledgedIn({ clusterId, log }: MemberData): Entry[] {
    const acks = this.#acknowledged.get(clusterId) ?? [];
    return acks.flatMap(({ index, entry }) => (log[index] === entry ? [entry] : []));
  }

  acknowledged(): number {
    return [...this.#acknowledged.values()].reduce((sum, acks) => sum + acks.length, 0);
  }

  #settleCluster(clusterId: string, running: ReadonlyMap<HostId, MemberData>): void {
    const { leader, leading } = this.#led(clusterId);
    if (
      leader !== undefined &&
      (leading === undefined || leading.clusterId !== clusterId || !this.#hasQuorum(leader.host, leading, running))
    ) {
      this.#leaders.delete(clusterId);
    }
    if (!this.#leaders.has(clusterId)) this.#maybeElect(clusterId, running);
    this.#catchUp(clusterId, running);
  }

  #maybeElect(clusterId: string, running: ReadonlyMap<HostId, MemberData>): void {
    const now = this.#world.nowMs();
    const since = this.#leaderlessSince.get(clusterId);
    if (since === undefined) {
      this.#leaderlessSince.set(clusterId, now + this.#world.rng.below(ELECTION_MS));
      return;
    }
    if (now < since + ELECTION_MS) return;
    const winners = [...running].filter(
      ([host, data]) => data.clusterId === clusterId && this.#wouldWin(host, data, running),
    );
    const [first, ...others] = winners;
    if (first === undefined) return;
    const [host, data] = this.#world.rng.pick([first, ...others]);
    const term = Math.max(...[...running.values()].filter((d) => d.clusterId === clusterId).map((d) => d.term)) + 1;
    this.#leaderlessSince.delete(clusterId);
    this.elected.add(clusterId);
    this.#lead(host, data, term);
  }

  /**
   * Whether the member would win an election. A member with an empty log cannot be a candidate, because it knows no members. But it does vote, which is why a
   * wiped member can make the cluster lose acknowledged writes.
   */
  #wouldWin(host: HostId, data: MemberData, running: ReadonlyMap<HostId, MemberData>): boolean {
    if (data.log.length === 0 || isLearner(data)) return false;
    const votes = [...running].filter(
      ([other, voter]) =>
        this.#votes(voter, data) &&
        (other === host || this.#world.connected(host, other)) &&
        atLeastAsLong(data.log, voter.log),
    );
    return votes.length >= quorum(data);
  }

  #hasQuorum(host: HostId, data: MemberData, running: ReadonlyMap<HostId, MemberData>): boolean {
    const peers = [...running].filter(
      ([other, d]) => this.#votes(d, data) && (other === host || this.#world.connected(host, other)),
    );
    return peers.length >= quorum(data);
  }

  #follows(follower: MemberData, leading: MemberData): boolean {
    return follower.clusterId === leading.clusterId && leading.members.some((m) => m.id === follower.memberId);
  }

  #votes(follower: MemberData, leading: MemberData): boolean {
    return this.#follows(follower, leading) && !leading.members.some((m) => m.id === follower.memberId && m.learner);
  }

  #catchUp(clusterId: string, running: ReadonlyMap<HostId, MemberData>): void {
    const { leader, leading } = this.#led(clusterId);
    if (leader === undefined || leading === undefined) return;
    for (const [host, follower] of running) {
      if (!this.#follows(follower, leading) || !(host === leader.host || this.#world.connected(leader.host, host)))
        continue;
      if (host !== leader.host) this.#replicate(host, follower, leading, leader);
      if (!leading.published.has(follower.memberId))
        leading.published = new Set([...leading.published, follower.memberId]);
      follower.published = leading.published;
    }
  }

  #replicate(host: HostId, follower: MemberData, leading: MemberData, leader: Leader): boolean {
    const known = leader.progress.get(follower.memberId) ?? 0;
    if (follower.log.length < known) {
      this.#world.panic(host);
      return false;
    }
    const before = follower.log.length;
    if (before === leading.log.length - 1 && follower.log[before - 1] === leading.log[before - 1])
      follower.log.push(leading.log[before] as Entry);
    else if (before !== leading.log.length || follower.log[before - 1] !== leading.log[before - 1])
      follower.log = [...leading.log];
    follower.term = leader.term;
    follower.members = leading.members;
    leader.progress.set(follower.memberId, leading.log.length);
    return true;
  }

  /** Makes the member the leader, and checks Raft's leader completeness: it has all acknowledged writes. */
  #lead(host: HostId, data: MemberData, term: number): void {
    data.term = term;
    this.#leaders.set(data.clusterId, { host, term, progress: new Map([[data.memberId, data.log.length]]) });
    const last = this.#acknowledged.get(data.clusterId)?.at(-1);
    if (last === undefined || data.log[last.index] === last.entry || this.#lossReported) return;
    this.#lossReported = true;
    this.#world.writesLost(`${host} leads, and has not ${this.missingIn(data)} acknowledged writes`);
  }
}

function quorum(data: MemberData): number {
  return Math.floor(data.members.filter((m) => m.learner === undefined).length / 2) + 1;
}

function isLearner(data: MemberData): boolean {
  return data.members.some((m) => m.id === data.memberId && m.learner === true);
}

function atLeastAsLong(candidate: readonly Entry[], voter: readonly Entry[]): boolean {
  const [a, b] = [candidate.at(-1)?.term ?? 0, voter.at(-1)?.term ?? 0];
  return a > b || (a === b && candidate.length >= voter.length);
}
