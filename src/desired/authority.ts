import { authorityProblems, type LeafNames } from '../model/authority.ts';
import { readPem, writePem } from '../model/pem.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { mayChangeCa, type VaultState } from '../ports/vault.ts';

/**
 * Returns the CA that the etcd members must trust; null until the vault has one. Before the bootstrap the vault's CA can still be replaced: a CA in the
 * configuration takes precedence. If the configuration has none and etcd could not use the vault's CA, keelson creates a new CA.
 */
export function authorityOf(
  vault: VaultState,
  configuredCa: string | null,
  leaves: readonly LeafNames[],
): string | null {
  const held = vault.is === 'absent' ? null : (vault.caCertificate ?? null);
  if (held === null || vault.is !== 'open' || !mayChangeCa(vault.identity.etcd, vault.inventory)) return held;
  if (configuredCa === null) return isOfUse(held, leaves) ? held : null;
  return isSameCertificate(configuredCa, held) ? held : asHeld(configuredCa);
}

/**
 * Whether the CA can sign these certificates. The check uses the CA's `notBefore` as the current time, so that the result does not change when the CA expires.
 */
function isOfUse(ca: string, leaves: readonly LeafNames[]): boolean {
  const begin = tryParseCertificate(ca)?.notBefore;
  return begin === undefined || authorityProblems(ca, leaves, new Date(begin)).length === 0;
}

export function isSameCertificate(one: string, other: string): boolean {
  return tryParseCertificate(one)?.fingerprint256 === tryParseCertificate(other)?.fingerprint256;
}

/** Returns the certificate in the form in which the vault will store it. If the vault cannot store it, returns the text unchanged. */
function asHeld(text: string): string {
  const [only, ...more] = readPem(text)?.filter(({ label }) => label === 'CERTIFICATE') ?? [];
  return only === undefined || more.length > 0 ? text : writePem('CERTIFICATE', only.bytes);
}
