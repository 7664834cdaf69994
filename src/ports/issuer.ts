import type { Secret } from '../model/secret.ts';
import type { ExtendedKeyUsage, KeyAlgorithm } from '../model/x509.ts';

/** A certificate and the private key that belongs to it, both PEM as kubeadm writes them. */
export interface CertificatePair {
  certificate: string;
  /** The private key, as a PEM block of type `EC PRIVATE KEY` or `RSA PRIVATE KEY`. */
  key: Secret;
}

/** A CA that issues certificates. */
export interface SigningPair extends CertificatePair {
  /** This CA's certificate, cross-signed by another CA (PEM). It is appended to each leaf, so that clients that trust only the other CA accept the leaf. */
  chain?: string;
}

export interface CaSpec {
  commonName: string;
  algorithm: KeyAlgorithm;
  validitySeconds: number;
}

export interface LeafSpec {
  commonName: string;
  organizations?: readonly string[];
  ekus: readonly ExtendedKeyUsage[];
  dns: readonly string[];
  ips: readonly string[];
  algorithm: KeyAlgorithm;
  /** The time from now until the certificate expires. The expiry is capped at the CA's own. `backdateSeconds` is not included in this time. */
  validitySeconds: number;
  /** How far NotBefore is in the past, for machines whose clocks are slow. By default five minutes, like kubeadm. */
  backdateSeconds?: number;
}

/** The names and the purpose of a leaf certificate: everything that does not depend on when the certificate is issued. */
export type WantedLeaf = Pick<LeafSpec, 'commonName' | 'ekus' | 'dns' | 'ips'>;

/** The paths of the user's own CA on the user's computer. */
export interface CaFiles {
  certificate: string;
  key: string;
}

/** Makes certificates with kubeadm's profile. The issuer stores nothing: its callers put the certificates in the vault or on a machine. */
export interface Issuer {
  readonly createCa: (spec: CaSpec) => Promise<CertificatePair>;
  /** Cross-signs the CA `next` with `former`. Clients that trust only `former` then accept leaves of `next` that are sent with the returned certificate. */
  readonly crossSign: (next: string, former: CertificatePair) => Promise<string>;
  /** Returns a new self-signed certificate for a CA's key, also if the CA has expired. Its subject, extensions and `notBefore` stay. */
  readonly renewCa: (spec: Pick<CaSpec, 'validitySeconds'>, ca: CertificatePair) => Promise<string>;
  /** Makes the key pair of the service accounts: the public key in PEM, and the private one as kubeadm writes it. */
  readonly createKeyPair: (algorithm: KeyAlgorithm) => Promise<{ public: string; key: Secret }>;
  /** Encrypts a file's text as kubeadm does for the Secret kubeadm-certs, and returns the result in base64. `certificateKey` has 64 hexadecimal digits. */
  readonly encryptForUpload: (text: Secret | string, certificateKey: Secret) => string;
  /** Rejects with `pki.ca-unusable` when the CA is expired, is no CA, or its key does not belong to it. */
  readonly issue: (spec: LeafSpec, ca: SigningPair) => Promise<CertificatePair>;
  /** Issues a certificate for the key of the certificate `holder` (PEM), so that the private key can stay where it is. Rejects like `issue`. */
  readonly certify: (spec: LeafSpec, holder: string, ca: SigningPair) => Promise<string>;
  /**
   * Reads and checks the user's own CA: signs one leaf of each required kind as a test, and discards these leaves. Rejects with `pki.ca-unusable` and names all
   * problems.
   */
  readonly loadCa: (files: CaFiles, leaves?: readonly WantedLeaf[]) => Promise<CertificatePair>;
}
