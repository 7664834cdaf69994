import { goDurationSeconds } from '../../config/fields/duration.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { type ParsedCertificate, tryParseCertificate } from '../../model/x509.ts';

const RENEW_BEFORE = '1440h';

export type Validity = Pick<ParsedCertificate, 'notBefore' | 'notAfter'>;

/**
 * Returns a leaf's validity, counted from its time of issue. kubeadm gives a new kubeconfig the `notBefore` of its CA, and old versions do so with every
 * certificate. Such a leaf is taken to have been issued `usualSeconds` before its expiry, and at the latest now.
 */
export function sinceIssue(
  leaf: Validity,
  ca: Validity | null | undefined,
  usualSeconds: number,
  nowMs: number,
): Validity {
  const { notBefore, notAfter } = leaf;
  const issued = Math.min(Date.parse(notAfter) - usualSeconds * 1000, nowMs);
  const isLater = notBefore === ca?.notBefore && issued > Date.parse(notBefore);
  return { notBefore: isLater ? new Date(issued).toISOString() : notBefore, notAfter };
}

/** Returns how long before its expiry a certificate is renewed, in milliseconds. A short-lived certificate is renewed in the last third of its validity. */
export function renewalWindow(
  { spec: { pki } }: { spec: { pki: { renewBefore?: string | undefined; leafValidity: string } } },
  certificate?: Validity,
): number {
  const life =
    certificate === undefined
      ? goDurationSeconds(pki.leafValidity) * 1000
      : Date.parse(certificate.notAfter) - Date.parse(certificate.notBefore);
  return Math.min(goDurationSeconds(pki.renewBefore ?? RENEW_BEFORE) * 1000, life / 3);
}

/**
 * Returns the expiry date of a certificate that is due for renewal; null if it is not due. A certificate that expires together with its CA is not renewed,
 * because a new certificate would expire on the same day.
 */
export function expiryIfRenewalDue(
  { desired }: View,
  on: HostId,
  { notBefore, notAfter }: Validity,
  ca: string | null,
  atMs: number,
): string | null {
  const [begin, end] = [Date.parse(notBefore), Date.parse(notAfter)];
  const life = goDurationSeconds(desired.config.spec.pki.leafValidity) * 1000;
  const authority = ca === null ? null : tryParseCertificate(ca);
  const window = renewalWindow(desired.config, sinceIssue({ notBefore, notAfter }, authority, life / 1000, atMs));
  const { issuedBefore = '', hosts = [] } = desired.renewal ?? {};
  // `notBefore` may be years before the time of issue, but never after it. All that keelson issues begins at that time, so it is renewed only once.
  const isWanted = begin < Date.parse(issuedBefore) && (hosts.length === 0 || hosts.includes(on));
  if (isWanted && end > atMs) return notAfter.slice(0, 10);
  if (end - atMs > window) return null;
  const next = Math.min(atMs + life, authority === null ? Number.POSITIVE_INFINITY : Date.parse(authority.notAfter));
  return next - end < Math.min(window, life) / 4 ? null : notAfter.slice(0, 10);
}
