import type { View } from '../../facts/types.ts';
import { hasRepairableCertificates } from '../keys/certificates.ts';
import { situationOf } from '../situation.ts';
import { memberHealth } from './member-health.ts';
import { restoredOn } from './restored-on.ts';

/** Whether a restore has left the API servers stopped, and a healthy member that they can use at once. Repairs and rotations of etcd's certificates come first. */
export function servesRestoredData(view: View): boolean {
  const on = restoredOn(view);
  const { api, etcd } = situationOf(view);
  if (on === undefined || api !== 'silent' || etcd !== 'usable' || memberHealth(view, on) !== null) return false;
  const { members, rotation } = view.desired;
  return rotation === undefined && !members.some(({ host }) => hasRepairableCertificates(view, host));
}
