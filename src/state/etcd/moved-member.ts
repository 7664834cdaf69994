import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { factIfKnown, textOn } from '../fact.ts';
import { currentLists } from './member-lists.ts';
import { isMember } from './new-member.ts';

const ADVERTISES = '--initial-advertise-peer-urls=';

/**
 * Returns a member's old peer URL if cluster.yaml now gives it a different one; null when the URL is unchanged. The old URL comes from etcd's member list.
 * Without a quorum that list may be stale, so the URL comes from the member's own manifest instead.
 */
export function formerPeerUrl(view: View, host: HostId): string | null {
  const member = view.desired.members.find((one) => one.host === host);
  if (member === undefined) return null;
  const [list] = currentLists(view);
  const listed = list?.find((entry) => isMember(entry, member));
  if (listed !== undefined) return listed.peerUrls.includes(member.peerUrl) ? null : listed.peerUrls.join(', ');
  const text = textOn(view, host, paths.manifest);
  const argument = manifestCommand(text ?? '').find((one) => one.startsWith(ADVERTISES));
  const url = argument?.slice(ADVERTISES.length) ?? member.peerUrl;
  return url === member.peerUrl ? null : url;
}

/** Whether the machine's own facts prove that its member cannot vote now: etcd does not run, or listens on an address that the machine no longer has. */
export function cannotVote({ facts }: View, host: HostId): boolean {
  const process = factIfKnown(facts, host, 'etcdProcess');
  return process !== undefined && (process.is === 'absent' || process.moved === true);
}
