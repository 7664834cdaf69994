import type { Member } from '../../desired/types.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { currentLists } from '../../state/etcd/member-lists.ts';
import { formerPeerUrl } from '../../state/etcd/moved-member.ts';
import { moveOf } from '../../state/network/relocation.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';

/** Updates the peer URL of a moved member in etcd's member list. Otherwise the other members keep using the old address. */
export const etcdMemberAddress = defineStep({
  kind: 'etcd-member-address',
  traits: { sparesEtcd: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  title: (_params, on) => `tell the members of etcd the new address of ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'etcd', 'vault'],
  judge: (_params, view, on) => {
    const { member, entry } = movedIn(view, on);
    // Without a quorum, etcd's member list may be outdated, so the old peer URL is read from the member's manifest. In that case the step only reports the
    // change. A later `keelson apply` updates the list when etcd has a quorum again.
    const unseen = formerPeerUrl(view, on) ?? moveOf(view, on)?.from[0] ?? null;
    const former = entry?.peerUrls.join(', ') ?? (currentLists(view).length === 0 ? unseen : null);
    if (former === null) return { is: 'satisfied' };
    return verdictFor([{ summary: `peer URL of ${on} ${former} -> ${member.peerUrl}` }]);
  },
  apply: async (_params, ctx, view, on) => {
    const { member, entry } = movedIn(view, on);
    if (entry === undefined) return;
    const through = view.desired.members.find(({ host }) => memberHealth(view, host) === null);
    if (through === undefined)
      throw new KeelsonError(
        'etcd.not-healthy',
        `no member of etcd is healthy, so keelson cannot write the new address of ${on} into etcd’s member list`,
      );
    const endpoint = clientEndpoint(view.desired, through);
    const told = await ctx.etcd.memberUpdate(endpoint, entry.id, member.peerUrl, ctx.signal);
    if (told.is === 'failed')
      throw new KeelsonError(
        'etcd.not-healthy',
        `the request to change the peer URL of the etcd member on ${on} to its new address failed: ${told.message}`,
        {
          host: on,
        },
      );
  },
});

/**
 * Returns the member, and its entry in etcd’s member list if that entry has an old peer URL. A learner’s URL is not updated, because etcd’s list would then
 * show the learner as a voter.
 */
function movedIn(view: View, on: HostId): { member: Member; entry: EtcdMember | undefined } {
  const member = view.desired.members.find(({ host }) => host === on);
  if (member === undefined) throw new Error(`${on} is no member of etcd`);
  const [list = []] = currentLists(view);
  const entry = list.find(({ name, isLearner }) => name === member.name && !isLearner);
  return { member, entry: entry?.peerUrls.includes(member.peerUrl) === true ? undefined : entry };
}
