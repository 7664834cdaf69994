import { memoize } from './memoize.ts';
import { readPem, writePem } from './pem.ts';
import { chainsTo } from './x509.ts';

/** Returns each certificate of a file with trusted CAs, as PEM. */
export const certificatesIn = memoize((text): readonly string[] =>
  (readPem(text) ?? []).flatMap(({ label, bytes }) => (label === 'CERTIFICATE' ? [writePem(label, bytes)] : [])),
);

/** Returns each certificate or public key of a file, as PEM. */
export const publicHalvesIn = memoize((text): readonly string[] =>
  (readPem(text) ?? []).flatMap(({ label, bytes }) =>
    label === 'CERTIFICATE' || label === 'PUBLIC KEY' ? [writePem(label, bytes)] : [],
  ),
);

/** Whether any of the trusted CAs has signed the certificate. */
export function isTrusted(certificate: string, trusted: string): boolean {
  return certificatesIn(trusted).some((ca) => chainsTo(certificate, ca));
}
