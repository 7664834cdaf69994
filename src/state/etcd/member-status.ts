import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { MemberStatus } from '../../ports/etcd-admin.ts';

/** Returns what a member reports about itself; null when it does not answer. */
export function statusOf({ facts }: View, on: HostId): MemberStatus | null {
  const status = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(on)?.status : undefined;
  return status?.is === 'ok' ? status.value : null;
}
