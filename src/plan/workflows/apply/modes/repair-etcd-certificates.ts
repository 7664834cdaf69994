import type { ModeInput } from '../modes.ts';
import { claims, repairCertificates } from '../tasks/machines.ts';

/** Lists only the steps that replace etcd's damaged or expired certificates. */
export function repairEtcdCertificates({ view, after, add }: ModeInput): void {
  const members = view.desired.members.map(({ host }) => host);
  repairCertificates(view, members, claims(after, add), add);
}
