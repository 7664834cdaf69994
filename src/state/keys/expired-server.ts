import { controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { factIfKnown } from '../fact.ts';
import { readAt } from './certificates.ts';

/** Whether a certificate of the API server on this control plane has expired. */
export function hasExpiredServer(view: View, on: HostId): boolean {
  return controlPlaneCertificateFiles.some(({ certPath }) => hasExpired(view, on, certPath));
}

/** Whether the certificate in this file has expired; false if it cannot be read. */
export function hasExpired(view: View, on: HostId, path: string): boolean {
  const certificate = tryParseCertificate(factIfKnown(view.facts, on, 'files')?.text.get(path) ?? '');
  return certificate !== null && Date.parse(certificate.notAfter) <= readAt(view, on);
}
