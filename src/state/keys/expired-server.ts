import { controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { factIfKnown } from '../fact.ts';
import { readAt } from './certificates.ts';

/** Whether a certificate of the API server on this control plane has expired. */
export function hasExpiredServer(view: View, on: HostId): boolean {
  const files = factIfKnown(view.facts, on, 'files');
  if (files === undefined) return false;
  return controlPlaneCertificateFiles.some(({ certPath }) => {
    const certificate = tryParseCertificate(files.text.get(certPath) ?? '');
    return certificate !== null && Date.parse(certificate.notAfter) <= readAt(view, on);
  });
}
