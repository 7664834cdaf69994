import type { Member } from '../../../desired/types.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { quorumOf } from '../../../model/quorum.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { lossOf } from '../../../state/etcd/lost-member.ts';
import { currentLists } from '../../../state/etcd/member-lists.ts';
import { holdsData } from '../../../state/etcd/new-member.ts';
import { possibleVoters } from '../../../state/etcd/possible-voters.ts';
import { wayOut } from '../../../state/etcd/way-advice.ts';
import { isUnreachable } from '../../../state/nodes/leaving-machine.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';
import { unlessUnmounted } from './missing-mounts.ts';

/**
 * Refuses when etcd has no quorum, and could regain it only with members that do not answer, and that cluster.yaml no longer lists. keelson repairs only
 * listed machines. Without a quorum, the remaining members cannot remove the others from etcd, and a restarted API server would not come back.
 */
export const lostQuorum: PlanRefusal<IntentOf<'apply'>> = (view) => {
  const { cluster, leaving } = view.desired;
  if (!isBootstrapped(cluster.phase) || currentLists(view).length > 0) return [];
  const all = possibleVoters(view);
  const away = all.filter(({ host }) => leaving.some((one) => one.host === host) && isUnreachable(view, host));
  const hasData = ({ host }: Member): boolean =>
    leaving.some((one) => one.host === host) ? holdsData(view, host) : lossOf(view, host) !== 'data';
  const able = all.filter((member) => !away.includes(member) && hasData(member));
  if (able.length >= quorumOf(all.length)) return needsRepair(view, able, quorumOf(all.length));
  if (away.length === 0) return [];
  const gone = away.filter(({ host }) => !leaving.some((one) => one.host === host && one.replaced));
  const names = away.map((member) => (gone.includes(member) ? member.host : `the machine that was ${member.host}`));
  const message = `etcd has no quorum without machines that do not answer, and that cluster.yaml does not list: ${names.join(', ')}`;
  return unlessUnmounted(view, [{ ...refusal('safety.quorum', message, away[0]?.host), ...wayOut(view) }]);
};

/** Refuses if the quorum needs leaving members whose machine answers while their etcd does not, as after their certificates have expired. */
function needsRepair(view: View, able: readonly Member[], quorum: number): Finding[] {
  // API servers can keep a working etcd that keelson cannot reach.
  if (liveCluster(view) !== null || view.facts.etcd.is !== 'known') return [];
  const { endpoints } = view.facts.etcd.value;
  const broken = able
    .map(({ host }) => host)
    .filter((on) => view.desired.leaving.some(({ host }) => host === on) && endpoints.get(on)?.status.is === 'failed');
  if (able.length - broken.length >= quorum) return [];
  const names = broken.join(', ');
  const message = `etcd has no quorum without members that do not work, and that cluster.yaml does not list: ${names}`;
  return [{ ...refusal('safety.quorum', message, broken[0]), ...wayOut(view) }];
}
