import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { SpaceBounds } from '../../render/upkeep-job.ts';
import { raisedAlarms } from './etcd-alarms.ts';
import { statusOf } from './member-status.ts';

/** The thresholds at which keelson defragments a database. Both `keelson apply` and the timers on the machines use them. */
export const spaceBounds: SpaceBounds = {
  // etcd's own default.
  defaultQuota: 2 * 2 ** 30,
  largePercent: 25,
  freePercent: 50,
  fullPercent: 90,
};

/** Returns the database size at which the member rejects writes: the quota that the member reports, else the configured one. */
export function etcdQuota(view: View, on: HostId): number {
  const told = statusOf(view, on)?.quotaBytes;
  // 0 means etcd's default quota.
  return told || view.desired.config.spec.etcd.quotaBackendBytes || spaceBounds.defaultQuota;
}

/** Whether etcd rejects writes because a database has reached its quota. */
export function isFull(view: View): boolean {
  return raisedAlarms(view).some(({ type }) => type === 'NOSPACE');
}

/** Returns the size of the member's database, and how much of it defragmentation would free, both in bytes; null when defragmentation is not worthwhile. */
export function wastedSpace(view: View, on: HostId): { size: number; free: number } | null {
  const status = statusOf(view, on);
  if (status === null) return null;
  const size = status.dbSizeBytes;
  const free = size - status.dbSizeInUseBytes;
  const { largePercent, freePercent } = spaceBounds;
  return size * 100 >= largePercent * etcdQuota(view, on) && free * 100 > freePercent * size ? { size, free } : null;
}
