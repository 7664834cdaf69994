import { certificateFiles, etcdCa } from '../../../desired/certificates.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { FilesFact, View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { certificatesIn } from '../../../model/trusted.ts';
import { chainsTo, tryParseCertificate } from '../../../model/x509.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { hasOurRecord } from '../../../state/owner.ts';

/** Matches the common name of a CA that a rotation created. The group captures the creation time. */
const ROTATED = /^etcd-ca-(\d{8}t\d{6})z$/;

/**
 * Refuses a copy of the vault that is older than a rotation of etcd's CA, or older than the rotation's current pass. The CA files on the machines reveal this.
 * With such a copy, keelson would issue certificates that no member trusts any more.
 */
export function outdatedEtcdCa(view: View): Finding[] {
  const { caCertificate, rotation } = view.desired;
  if (caCertificate === null) return [];
  const trusted = certificatesIn(caCertificate);
  const known = [...trusted, ...certificatesIn(rotation?.other ?? '')];
  // A machine may trust a CA that the vault does not know. This alone does not prove that the vault is outdated: a recovered vault knows only the CA that was
  // signing at the time of the recovery. So an unknown CA counts as newer than the vault only if it was created after the last apply.
  const applied = stampOf(appliedInventory(view)?.appliedAt ?? '');
  const newest = [applied, ...known.map(madeAt)].toSorted().at(-1) ?? '';
  // A leaving machine may have missed a rotation, so only a newer CA counts there.
  const leaving = view.desired.leaving.flatMap(({ host, replaced }) =>
    !replaced && hasOurRecord(view, host) ? host : [],
  );
  for (const host of [...appliedMachines(view), ...leaving]) {
    const files = factIfKnown(view.facts, host, 'files');
    const present = files !== undefined ? certificatesIn(files.text.get(etcdCa.certPath) ?? '') : [];
    const isNewer = present.some((one) => !known.includes(one) && madeAt(one) > newest);
    const isOfOthers = files !== undefined && present.some((one) => !known.includes(one) && isInUse(files, one));
    const isAhead = isOfOthers || (rotation !== undefined && isOfLaterPass(present, trusted, rotation));
    // An `outright` rotation switches to the new CA without a transition period, and supersedes all older CAs. In that case only a newer CA on the machine
    // shows that the vault is outdated.
    if (!isNewer && (!isAhead || rotation?.outright === true || leaving.includes(host))) continue;
    const message = `${host} trusts etcd CAs that differ from those in this copy of the vault: etcd’s CA was rotated after the copy was made`;
    return [refusal('safety.vault-old', message, host)];
  }
  return [];
}

/** Returns the machines that were part of the cluster at the last apply. Joining machines are left out, because they may still have old CA files. */
function appliedMachines(view: View): readonly HostId[] {
  const applied = appliedInventory(view)?.hosts;
  const isApplied = (id: HostId) =>
    applied === undefined || applied.some(({ name, replaced }) => name === id && replaced !== true);
  return view.desired.machines.map(({ id }) => id).filter(isApplied);
}

/** Whether `ca` has issued the member's server certificate. */
function isInUse({ text }: FilesFact, ca: string): boolean {
  return certificateFiles.some(
    ({ name, certPath }) => name === 'etcd-server' && chainsTo(text.get(certPath) ?? '', ca),
  );
}

/** Returns the time at which a rotation created the CA, for example `20261121t101500`. Empty for other CAs. */
export function madeAt(certificate: string): string {
  const [, time = ''] = ROTATED.exec(tryParseCertificate(certificate)?.subject.commonName ?? '') ?? [];
  return time;
}

function stampOf(time: string): string {
  return time.slice(0, 19).replaceAll(/[-:]/g, '').toLowerCase();
}

/**
 * Whether a machine is further along in a CA rotation than the vault. A rotation has three passes: `trust` (the new CA is trusted too), `issue` (the new CA
 * signs) and `drop` (the old CA is removed).
 * `present` lists the CAs in the machine's CA file, with the signing CA first. `other` is the CA that does not sign, according to the vault.
 * - If the vault is at `issue`, the machine is further along when its file holds only one CA.
 * - At any other pass, the machine is further along when `other` is its signing CA.
 */
export function isOfLaterPass(
  present: readonly string[],
  [signs]: readonly string[],
  { pass, other }: { pass: string; other: string },
): boolean {
  const [first] = present;
  if (first === undefined || ![signs, other].includes(first)) return false;
  return pass === 'issue' ? present.length === 1 : first === other;
}
