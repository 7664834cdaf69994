import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { liveCluster } from '../cluster-view.ts';
import { votersLeft } from '../etcd/leaving-members.ts';
import { isKnown } from '../last-applied.ts';
import { isUnreachable } from '../nodes/leaving-machine.ts';
import { hasToJoinAgain, joinedControlPlanes } from '../software/upgrade.ts';

/**
 * Returns the new control planes that replace lost ones. They must join before an upgrade stops anything. If they joined later, the upgrade would stop an etcd
 * member while the stacked etcd has only two, or would stop one of the few remaining API servers. Other new control planes join after the upgrade.
 */
export function replacements(view: View): readonly HostId[] {
  if (liveCluster(view) === null) return [];
  const standing = new Set(joinedControlPlanes(view).map(({ host }) => host));
  const { nodes, leaving } = view.desired;
  const hosts = nodes.flatMap(({ host, role }) => (role === 'control-plane' && !standing.has(host) ? [host] : []));
  const isOneLost =
    hosts.some((host) => isKnown(view, host)) ||
    leaving.some(({ host, role }) => role === 'control-plane' && isUnreachable(view, host));
  return isOneLost || votersLeft(view) === 2 ? hosts : [];
}

/**
 * Whether machines are waiting to join or leave the cluster. They do so in the next plan, after the control planes have been upgraded. The upgrade of the
 * workers waits until these machines have joined or left.
 */
export function joinsOrLeaves(view: View): boolean {
  const { nodes, leaving, away } = view.desired;
  const first = replacements(view);
  const joins = nodes.some(({ host }) => !first.includes(host) && (!isKnown(view, host) || hasToJoinAgain(view, host)));
  // A worker that is only postponed joins in the next plan. One that keelson cannot change delays nobody.
  const rejoins = away.some(({ id, why }) => why?.code === 'upgrade.unhealthy' && hasToJoinAgain(view, id));
  return joins || rejoins || leaving.some(({ host }) => !isUnreachable(view, host));
}
