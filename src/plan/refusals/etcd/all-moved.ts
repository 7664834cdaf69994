import { finding } from '../../../model/finding.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { currentLists } from '../../../state/etcd/member-lists.ts';
import { formerPeerUrl } from '../../../state/etcd/moved-member.ts';
import { presentMembers } from '../../../state/etcd/new-member.ts';
import { isRelocating } from '../../../state/network/relocation.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses to start the members of an etcd when all of them have new addresses. Each member knows only the old addresses of the other members, and without a
 * quorum the member list cannot be updated. One member at its old address is enough, because the others can connect to it.
 */
export const allMoved: PlanRefusal = (view) => {
  const members = presentMembers(view);
  if (!isBootstrapped(view.desired.cluster.phase) || members.length < 2 || currentLists(view).length > 0) return [];
  const former = members.map(({ host }) => formerPeerUrl(view, host));
  const [first] = members;
  if (first === undefined || former.includes(null)) return [];
  const message = `all members of etcd have new addresses (${first.host} had ${former[0]}): none of them can find another`;
  const action = `Give one machine its old address again, on the machine and in cluster.yaml, and run keelson apply. The other members can then connect to it. Afterwards, move that machine to its new address too, and run keelson apply again. If the old address cannot be used any more, run keelson restore --from-member.`;
  return [finding('change.address', 'error', message, isRelocating(view) ? {} : { action })];
};
