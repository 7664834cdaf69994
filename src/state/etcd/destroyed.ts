import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { destroyedHosts } from '../../ports/vault.ts';
import { isUnreachable } from '../nodes/leaving-machine.ts';

/** Returns the machines that a restore has recorded as destroyed, whether they answer or not. */
export function namedDestroyed({ facts: { vault } }: View): readonly HostId[] {
  return vault.is === 'known' && vault.value.is !== 'absent' ? destroyedHosts(vault.value) : [];
}

/** Whether a restore has recorded the machine as destroyed, and it has not come back all the same. */
export function isDestroyed(view: View, host: HostId): boolean {
  return namedDestroyed(view).includes(host) && isUnreachable(view, host);
}
