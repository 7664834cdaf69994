import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';

/**
 * Returns the machine on which a restore has started etcd with the restored data. Returns undefined once an apply has finished, because all other members have
 * rejoined by then.
 */
export function restoredOn({ facts: { vault } }: View): HostId | undefined {
  return vault.is === 'known' && vault.value.is === 'open' ? vault.value.identity.etcd.restoredOn : undefined;
}
