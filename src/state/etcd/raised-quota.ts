import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { downMinority } from '../minority.ts';
import { situationOf } from '../situation.ts';
import { isFull, spaceBounds } from './etcd-space.ts';
import { statusOf } from './member-status.ts';
import { careOrder } from './quorum.ts';

/**
 * Returns the members of a full etcd that must restart with the higher quota of cluster.yaml before its alarm is disarmed, the leader last. Their current data
 * fills the quota with which they run, so defragmentation cannot help.
 */
export function awaitingQuota(view: View): readonly HostId[] {
  if (!isFull(view) || situationOf(view).change !== null || downMinority(view).length > 0) return [];
  const wanted = view.desired.config.spec.etcd.quotaBackendBytes || spaceBounds.defaultQuota;
  return careOrder(view).flatMap(({ host }) => {
    const [process, status] = [view.facts.hosts.get(host)?.etcdProcess, statusOf(view, host)];
    if (status === null || process?.is !== 'known' || process.value.is !== 'running') return [];
    // etcd 3.5 does not report its quota.
    const quota = Number(flagValue(flagsOf(process.value.argv), 'quota-backend-bytes')) || spaceBounds.defaultQuota;
    return quota > 0 && wanted > quota && status.dbSizeInUseBytes * 100 >= spaceBounds.fullPercent * quota
      ? [host]
      : [];
  });
}
