import type { Member } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import { needsOldAddresses } from '../network/relocation.ts';
import { currentLists, memberLists } from './member-lists.ts';
import { presentMembers, voters } from './new-member.ts';
import { restoredOn } from './restored-on.ts';

/** Returns the voters. All leaving members count as voters while no member list can be read. */
export function possibleVoters(view: View): readonly Member[] {
  const former = view.desired.leaving.flatMap(({ member }) => (member === null ? [] : [member]));
  return needsQuorumForList(view) ? [...presentMembers(view), ...former] : voters(view);
}

/**
 * Whether no machine in cluster.yaml can report etcd's member list until there is a quorum: all are new, or their members have moved or restarted. A member
 * that starts without a quorum accepts connections, but answers nothing.
 */
function needsQuorumForList(view: View): boolean {
  // A leaving member with a quorum reports the list too. It may lack a member that `kubeadm reset` has removed.
  if (presentMembers(view).length === 0) return currentLists(view).length === 0;
  const { etcd } = view.facts;
  if (etcd.is !== 'known' || memberLists(view).length > 0 || restoredOn(view) !== undefined) return false;
  const waits = ({ host }: Member): boolean => {
    const status = etcd.value.endpoints.get(host)?.status;
    return status?.is === 'failed' && status.reason === 'timeout';
  };
  return needsOldAddresses(view) || presentMembers(view).some(waits);
}
