import type { Leaving } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import { memberHealth } from './member-health.ts';
import { voters } from './new-member.ts';

/** Returns how many voting etcd members are left after the removals that must happen before any new member joins. */
export function votersLeft(view: View): number {
  const gone = new Set(view.desired.leaving.filter((old) => removedFirst(view, old)).map(({ member }) => member));
  return voters(view).filter((member) => !gone.has(member)).length;
}

/** Whether a leaving etcd member is removed before any new member joins: it is unhealthy, or a new machine has taken over its name. */
export function removedFirst(view: View, { host, member, replaced }: Leaving): boolean {
  return member !== null && (replaced || memberHealth(view, host) !== null);
}
