import type { View } from '../../facts/types.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { voters } from '../../state/etcd/new-member.ts';
import { downMinority } from '../../state/minority.ts';
import { traitsOf } from '../../steps/registry.ts';
import type { PlannedStep } from '../types.ts';

/** Whether the step only renews certificates, while all members are healthy but those on machines that are down. Waiting for these would let all certificates expire. */
export function renewsWithoutMinority(step: PlannedStep, view: View): boolean {
  const down = traitsOf(step).renews === true ? downMinority(view) : [];
  return down.length > 0 && voters(view).every(({ host }) => down.includes(host) || memberHealth(view, host) === null);
}
