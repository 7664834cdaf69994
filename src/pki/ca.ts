import type { KeyObject } from 'node:crypto';
import { authorityProblems, ownParts, profileProblems, signingCertificate, timeProblems } from '../model/authority.ts';
import { KeelsonError } from '../model/errors.ts';
import { readPem, writePem } from '../model/pem.ts';
import { type ParsedCertificate, parseCertificate } from '../model/x509.ts';
import type { CaFiles, CertificatePair } from '../ports/issuer.ts';
import { readCertificateFile, readKeyFile } from './ca-files.ts';
import { readPrivateKey, spkiSha256 } from './keys.ts';

/** A CA that can sign certificates: its key was checked to match its certificate. */
export interface SigningCa {
  privateKey: KeyObject;
  /** DER of the CA's name. It must be copied byte for byte, because verifiers compare the encoded names. */
  subject: Uint8Array;
  /** The CA's subject key identifier; empty if its certificate has none. */
  subjectKeyId: Uint8Array;
  /** After this time, no certificate of this CA is accepted. */
  notAfter: Date;
  /** Throws `pki.ca-unusable` if `now` is outside the CA's own validity. */
  mustBeValid: (now: Date) => void;
}

export function signingCa(pair: CertificatePair): SigningCa {
  const certificate = parseCertificate(pair.certificate);
  const privateKey = readPrivateKey(pair.key);
  refuse(pairProblems(certificate, spkiSha256(privateKey)));
  return {
    privateKey,
    subject: ownParts(pair.certificate).subject,
    subjectKeyId: Buffer.from(certificate.ski ?? '', 'hex'),
    notAfter: new Date(certificate.notAfter),
    mustBeValid: (now) => refuse(timeProblems(certificate, now)),
  };
}

/** Returns the reasons why a CA cannot sign at all, as text for people. */
function caProblems(pair: CertificatePair, now: Date): string[] {
  const certificate = parseCertificate(pair.certificate);
  return [...pairProblems(certificate, spkiSha256(readPrivateKey(pair.key))), ...timeProblems(certificate, now)];
}

/**
 * Reads the user's own CA, and returns it in the format that the vault and the machines store. As a test, `issue` signs one leaf of each kind. So a CA that
 * etcd would reject later is rejected here.
 */
export async function loadCa(
  files: CaFiles,
  now: Date,
  issue: (ca: CertificatePair) => Promise<readonly CertificatePair[]> = async () => [],
): Promise<CertificatePair> {
  const certificateText = signingCertificate(await readCertificateFile(files.certificate));
  const blocks = (readPem(certificateText) ?? []).filter((block) => block.label === 'CERTIFICATE');
  const [only] = blocks;
  if (only === undefined) {
    throw new KeelsonError('pki.certificate-unreadable', `${files.certificate} holds no PEM certificate.`, {
      where: files.certificate,
    });
  }
  // Several certificates are refused, because it is unclear which one is meant to be trusted, and etcd would trust all of them.
  if (blocks.length > 1)
    throw unusable(
      [
        `${files.certificate} holds ${blocks.length} certificates, and keelson cannot tell which one ends the chain; keep only the certificate of the signing CA in the file`,
      ],
      files.certificate,
    );
  const pair = { certificate: writePem('CERTIFICATE', only.bytes), key: await readKeyFile(files.key) };
  refuse(caProblems(pair, now), files.certificate);
  const leaves = (await issue(pair)).map(({ certificate }) => parseCertificate(certificate));
  refuse(authorityProblems(pair.certificate, leaves, now), files.certificate);
  return pair;
}

function pairProblems(certificate: ParsedCertificate, keySpkiSha256: string): string[] {
  const other = certificate.publicKeySpkiSha256 !== keySpkiSha256;
  return [...profileProblems(certificate), ...(other ? ['the private key belongs to another certificate'] : [])];
}

function refuse(problems: readonly string[], where?: string): void {
  if (problems.length > 0) throw unusable(problems, where);
}

function unusable(problems: readonly string[], where?: string): KeelsonError {
  return new KeelsonError(
    'pki.ca-unusable',
    `The CA${where === undefined ? '' : ` in ${where}`} cannot sign certificates for etcd: ${problems.join('; ')}.`,
    where === undefined ? {} : { where },
  );
}
