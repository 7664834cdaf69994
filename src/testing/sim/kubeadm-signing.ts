import { goDurationSeconds } from '../../config/fields/duration.ts';
import { readPem, writePem } from '../../model/pem.ts';
import { Secret } from '../../model/secret.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import type { CertificatePair, LeafSpec } from '../../ports/issuer.ts';
import type { ClusterDocument } from './kubeadm-config.ts';
import type { SimMachine } from './machine.ts';
import { signerOf } from './trust.ts';

// How kubeadm 1.31 to 1.37 dates what it signs. test/contract/kubeadm-dates.e2e.test.ts compares this with the real kubeadm.

const DAY_MS = 86_400_000;

/** Returns the CA in `<base>.crt` and `<base>.key`; null unless these are a real pair. */
export function authorityOn({ files }: SimMachine, base: string): CertificatePair | null {
  const [certificate = '', key = ''] = ['crt', 'key'].map((half) => files.get(`${base}.${half}`)?.content);
  return tryParseCertificate(certificate)?.publicKeySpkiSha256 === signerOf(key)
    ? { certificate: withoutExpiry(certificate), key: new Secret(key) }
    : null;
}

/**
 * Returns a CA's certificate with a far expiry date, for signing only. kubeadm lets a leaf outlive its CA, but keelson's issuer, which signs for it here, does
 * not. The issuer does not verify the CA's own signature.
 */
function withoutExpiry(ca: string): string {
  const [block, notAfter] = [readPem(ca)?.[0], tryParseCertificate(ca)?.notAfter];
  if (block === undefined || notAfter === undefined || notAfter >= '2050') return ca;
  const utcTime = notAfter.slice(2).replaceAll(/[-:T]|\.\d+/g, '');
  const der = Buffer.from(block.bytes).toString('latin1').replace(utcTime, '491231235959Z');
  return writePem('CERTIFICATE', Buffer.from(der, 'latin1'));
}

/** Returns the terms of a leaf from `kubeadm init phase certs` or `kubeadm certs renew`. It begins five minutes before its issue. */
export function leafTerms(cluster: ClusterDocument | undefined): Pick<LeafSpec, 'algorithm' | 'validitySeconds'> {
  return { algorithm: 'ecdsa-p256', validitySeconds: goDurationSeconds(cluster?.certificateValidityPeriod ?? '8760h') };
}

/** Returns how far the certificate of a new kubeconfig is backdated: it begins when its CA does. The simulation issues everything at midnight. */
export function sinceBeginOf(ca: string, wallMs: number): number {
  const begin = Date.parse(tryParseCertificate(ca)?.notBefore ?? '');
  return Math.max(0, (wallMs - (wallMs % DAY_MS) - begin) / 1000);
}
