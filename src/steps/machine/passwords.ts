import { passwordName } from '../../desired/registries.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { Login } from '../../render/registry-hosts.ts';

/** Returns a digest of each password in the vault. The key is the password's name in the vault. */
function passwordDigests({ facts }: View): ReadonlyMap<string, string> {
  const vault = facts.vault.is === 'known' ? facts.vault.value : null;
  return (vault?.is === 'open' ? vault.backupAccess : undefined) ?? new Map();
}

/**
 * Returns a short fingerprint of the password for `host`. Callers write it into a file, such as the systemd drop-in for the proxy, so that the file changes
 * when the password changes. Such a file must be readable only by root: the fingerprint is part of an HMAC whose key is not secret, so even these few digits
 * would let an attacker rule out most guesses.
 */
export function passwordFingerprint(view: View, host: string): string {
  return `password no. ${passwordDigests(view).get(passwordName(host))?.slice(-4) ?? ''}`;
}

/** Returns a finding for the first account without a password in the vault. */
export function withoutPassword(view: View, logins: readonly Login[]): Finding | null {
  const known = passwordDigests(view);
  const lacking = logins.find(({ host }) => !known.has(passwordName(host)));
  if (lacking === undefined) return null;
  const { host, user } = lacking;
  return finding('login.missing', 'error', `the vault has no password of ${user} for ${host}`, {
    action: `Run keelson login ${host}, which asks for it.`,
  });
}
