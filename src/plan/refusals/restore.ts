import type { View } from '../../facts/types.ts';
import { advise, bringBack, ifLost, removeHost, runAgain } from '../../model/advice.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { wasCleared } from '../../state/control-plane/control-plane.ts';
import { isDestroyed } from '../../state/etcd/destroyed.ts';
import { formerDataDir } from '../../state/etcd/former-data-dir.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import type { IntentOf } from '../types.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses a restore of another cluster’s data, and a restore to a cluster in an unsuitable state. */
export const restore: PlanRefusal<IntentOf<'restore'>> = (view, { backup }) => {
  const { cluster, members, config } = view.desired;
  if (cluster.seed !== null) {
    const message = `a restore of ${cluster.name} from ${cluster.seed.file} has not finished`;
    return [refusal('restore.begun', message)];
  }
  if (!isBootstrapped(cluster.phase) || cluster.etcdClusterId === null)
    return [refusal('restore.unfounded', `according to the vault, ${cluster.name} was never completely created`)];
  if (backup.clusterUid !== cluster.uid) {
    const message = `${backup.file} belongs to cluster ${backup.cluster} (${backup.clusterUid}), but the vault belongs to ${cluster.name} (${cluster.uid})`;
    return [refusal('restore.other-cluster', message)];
  }
  const moved = members.flatMap(({ host }) => {
    const former = formerDataDir(view, host);
    const message = `etcd’s data on ${host} is in ${former}; cluster.yaml says ${config.spec.etcd.dataDir}`;
    return former === null ? [] : [refusal('change.data-dir', message, host)];
  });
  return [...moved, ...noFormerMember(view)];
};

/**
 * Refuses a restore if some etcd machines are unreachable, and all the others are new or were reset. A restore in place is impossible, because the reachable
 * machines are not set up to run etcd yet. A rebuild of the cluster is impossible too, because keelson must first see that every machine is empty.
 */
function noFormerMember(view: View): Finding[] {
  const hosts = view.desired.members.map(({ host }) => host);
  // When a new machine has replaced an old one under the same name, `isUnreachable` is always true for that name. The second condition leaves the name out if the
  // new machine answers.
  const silent = hosts.filter(
    (host) => isUnreachable(view, host) && view.facts.hosts.get(host)?.machine.is !== 'known',
  );
  const there = hosts.filter((host) => !silent.includes(host));
  if (there.length === 0 || !there.every((host) => isToJoin(view, host) || wasCleared(view, host))) return [];
  return silent.map((host) => ({
    ...refusal('host.unreachable', `${host} does not answer, and the machines that do cannot run etcd yet`, host),
    ...(isDestroyed(view, host)
      ? advise`${removeHost(host)}, and ${runAgain}.`
      : advise`${bringBack(host)}, and ${runAgain}. ${ifLost(host)}, ${removeHost(host, 'it')}, and ${runAgain}.`),
  }));
}
