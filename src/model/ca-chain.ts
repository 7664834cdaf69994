import { authorityProblems, type LeafNames, pathLengthOf, signingCertificate } from './authority.ts';
import { derChildren, derTag, expectTag, readDer, readOid } from './der.ts';
import { readPem } from './pem.ts';
import { certificatesIn } from './trusted.ts';
import { chainsTo, publicKeySha256, tryParseCertificate } from './x509.ts';

/** Whether another CA has signed this CA. */
export function isIntermediate(ca: string): boolean {
  return tryParseCertificate(ca) !== null && !chainsTo(ca, ca);
}

/** Sorts a file's certificates from the signing CA up to the root. `problem` says why they are not one complete chain. */
export function orderedChain(text: string): { chain: string; problem?: string } {
  const all = [...new Set(certificatesIn(text))];
  const broken = (problem: string) => ({ chain: '', problem });
  if (all.length === 0) return broken('the file holds no certificate in PEM, DER or PKCS #7');
  if (all.some((one) => tryParseCertificate(one) === null))
    return broken('one of its certificates is damaged, or is not of X.509 version 3');
  const [own = '', ...others] = certificatesIn(signingCertificate(all.join('')));
  if (others.length > 0) {
    const loose = all.find((one) => !all.some((issuer) => chainsTo(one, issuer)));
    return broken(loose === undefined ? 'the file holds several chains' : lacking(loose));
  }
  if (!isIntermediate(own))
    return broken('it is a root CA, so everything below it could log in; use an intermediate CA');
  const chain = [own];
  for (let last = own; isIntermediate(last); chain.push(last)) {
    const issuer = all.find((one) => !chain.includes(one) && chainsTo(last, one));
    if (issuer === undefined) return broken(lacking(last));
    last = issuer;
  }
  return { chain: chain.join('') };
}

function lacking(certificate: string): string {
  return `its chain is incomplete: the file lacks the CA ${tryParseCertificate(certificate)?.issuer.text}`;
}

/** Returns why the first CA of a chain cannot sign these leaves, or why a client that trusts only the root would refuse a server. */
export function chainProblems(chain: string, leaves: readonly LeafNames[], at: Date): string[] {
  const [own = '', ...above] = certificatesIn(chain);
  // Client certificates are verified only up to the cluster's own CA.
  const served = leaves.filter(({ ekus }) => ekus.includes('serverAuth'));
  const ofIssuers = above.flatMap((ca, between) =>
    [
      ...authorityProblems(ca, served, at, { of: 'the API server', signs: false }),
      ...(pathLengthOf(ca) <= between ? ['its path length does not allow so many CAs below it'] : []),
    ].map((problem) => `${tryParseCertificate(ca)?.subject.text} in its chain: ${problem}`),
  );
  // Nobody verifies the root's own signature.
  const weak = (served.length === 0 ? [] : [own, ...above].slice(0, -1))
    .filter(hasWeakSignature)
    .map((ca) => `${tryParseCertificate(ca)?.subject.text} is signed with SHA-1 or MD5, which clients refuse`);
  return [...authorityProblems(own, leaves, at, { of: 'the API server', signs: true }), ...ofIssuers, ...weak];
}

/** MD5 with RSA, SHA-1 with RSA under both its identifiers, and SHA-1 with ECDSA. */
const WEAK_SIGNATURES = ['1.2.840.113549.1.1.4', '1.2.840.113549.1.1.5', '1.3.14.3.2.29', '1.2.840.10045.4.1'];
const RSA_PSS = '1.2.840.113549.1.1.10';

function hasWeakSignature(pem: string): boolean {
  const [, algorithm] = (readPem(pem) ?? []).flatMap(({ bytes }) => derChildren(readDer(bytes)));
  const [type, ...parameters] = derChildren(expectTag(algorithm, derTag.sequence));
  const oid = readOid(expectTag(type, derTag.oid));
  // RSA-PSS uses SHA-1 unless its parameter [0] names a hash.
  return oid === RSA_PSS ? parameters.flatMap(derChildren)[0]?.tag !== 0xa0 : WEAK_SIGNATURES.includes(oid);
}

/** Whether a server that trusts the first CA of `upper` would accept clients of the first CA of `lower`. */
export function covers(upper: string, lower: string): boolean {
  return certificatesIn(lower).some((one) => publicKeySha256(one) === publicKeySha256(upper) || chainsTo(one, upper));
}
