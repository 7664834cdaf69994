import { createHash } from 'node:crypto';
import { memoize } from '../../model/memoize.ts';
import type { Entry, MemberData, SimMember } from './raft.ts';

/** Parses etcd's command line into a map from flag name (without dashes) to value. */
export function flagsOf(argv: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    argv.slice(1).map((arg) => {
      const at = arg.indexOf('=');
      return [arg.slice(2, at < 0 ? undefined : at), at < 0 ? 'true' : arg.slice(at + 1)];
    }),
  );
}

/**
 * Returns the initial data of an etcd member that starts with an empty data directory, according to its `--initial-*` flags. Returns null when etcd would
 * refuse to start. `ask` returns the data of the first reachable member in the given list.
 */
export function beginMember(
  flags: ReadonlyMap<string, string>,
  ask: (others: readonly SimMember[]) => MemberData | undefined,
): MemberData | null {
  const { port } = new URL(flags.get('advertise-client-urls') ?? 'https://localhost:2379');
  const members = membersIn(flags.get('initial-cluster') ?? '', flags.get('initial-cluster-token') ?? '', port);
  const self = members.find(
    (m) => m.name === flags.get('name') && m.peerUrl === flags.get('initial-advertise-peer-urls'),
  );
  if (self === undefined) return null;
  const peer = ask(members.filter((m) => m !== self));
  // `new` is etcd's default, on which kubeadm's first member relies.
  if ((flags.get('initial-cluster-state') ?? 'new') !== 'new') {
    // A joining member fetches the member list from its peers. The cluster id and its member id come from that list, not from the flags.
    const known = peer?.members.find((m) => m.peerUrl === self.peerUrl);
    if (peer === undefined || known === undefined || peer.members.length !== members.length) return null;
    const { clusterId } = peer;
    return { clusterId, members: peer.members, memberId: known.id, term: 0, log: [], published: new Set() };
  }
  // etcd exits with "member has already been bootstrapped" when its peers already know its client URLs.
  if (peer?.published.has(self.id)) return null;
  const clusterId = idOf(
    members
      .map((m) => m.id)
      .sort()
      .join(),
  );
  return {
    clusterId,
    memberId: self.id,
    members,
    term: 1,
    log: [...firstEntries(clusterId, members)],
    published: new Set(),
  };
}

/** Parses `--initial-cluster`. Each member id is derived from the peer URL and the cluster token, so that members of two bootstraps can never mix. */
export function membersIn(list: string, token: string, clientPort = '2379'): SimMember[] {
  return list.split(',').map((entry) => {
    const at = entry.indexOf('=');
    const peerUrl = entry.slice(at + 1);
    return {
      name: entry.slice(0, at),
      peerUrl,
      clientUrl: peerUrl.replace(/\d+$/, clientPort),
      id: idOf(`${peerUrl} ${token}`),
    };
  });
}

const bootstraps = new Map<string, readonly Entry[]>();

/** Returns the first log entries of a new cluster: one for each member. They are cached, so that all members of one bootstrap share the same entries. */
export function firstEntries(clusterId: string, members: readonly SimMember[]): readonly Entry[] {
  const known = bootstraps.get(clusterId);
  if (known !== undefined) return known;
  const entries = [...members]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .map((m) => ({ term: 1, key: ' member', value: m.id }));
  bootstraps.set(clusterId, entries);
  return entries;
}

export const idOf = memoize((text) => createHash('sha256').update(text).digest('hex').slice(0, 16).replace(/^0+/, ''));
