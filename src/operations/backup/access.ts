import { BACKUP_SSH_KEY, BACKUP_SSH_KEY_BEFORE, type BackupTarget, TARGET_HOST_KEYS } from '../../desired/backup.ts';
import { Secret } from '../../model/secret.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { sshPublicKey } from '../../pki/ssh-key.ts';
import type { Vault } from '../../ports/vault.ts';
import { s3Credentials } from '../../vault/s3-credentials.ts';
import type { OpenOptions } from '../open/context.ts';
import { systemClock } from '../open/local.ts';
import { locateBackups, targetsOf } from './open-targets.ts';

export interface BackupAccess {
  cluster: string;
  targets: readonly {
    target: string;
    kind: BackupTarget['kind'];
    /** Whether the vault has the credentials or the key for the target. */
    ready: boolean;
    /** The line for `authorized_keys` on an SSH target. */
    publicKey?: string;
  }[];
}

/** Asks for the credentials of one S3 target. Returns null to keep the stored credentials. */
export type AskCredentials = (target: string) => Promise<{ id: string; secret: Secret } | null>;

/**
 * Stores missing S3 credentials in the vault. Returns the access status of each backup target, with the public key to authorise on SSH targets. With `replace`,
 * asks for all credentials again, creates a new SSH key, and forgets the host keys of the SSH targets.
 */
export async function giveAccess(
  options: OpenOptions,
  { replace, ask }: { replace: boolean; ask: AskCredentials },
): Promise<BackupAccess> {
  const located = await locateBackups(options);
  const targets = targetsOf(located);
  const vault = located.vault();
  const before = await vault.backupAccess();
  for (const { access, kind, label } of targets) {
    if (kind !== 's3' || access === null || (before.has(access) && !replace)) continue;
    const given = await ask(label);
    if (given !== null) await vault.storeBackupAccess(access, s3Credentials(given.id, given.secret));
  }
  if (replace && targets.some(({ kind }) => kind === 'ssh')) await replaceSshKey(vault, before.get(BACKUP_SSH_KEY));
  const known = await vault.backupAccess();
  const sshKey = known.get(BACKUP_SSH_KEY);
  const { cluster } = located;
  return {
    cluster,
    targets: targets.map(({ label, kind, access }) => ({
      target: label,
      kind,
      ready: access === null || known.has(access),
      ...(kind === 'ssh' && sshKey !== undefined ? { publicKey: sshPublicKey(sshKey, `keelson-${cluster}`) } : {}),
    })),
  };
}

/** Creates a new SSH key for the backup targets. The previous key is kept, because the machines still need it for targets that do not accept the new key yet. */
async function replaceSshKey(vault: Vault, now: Secret | undefined): Promise<void> {
  // The vault has no SSH key for backup targets yet, so there is nothing to replace. The next apply creates the first key.
  if (now === undefined) return;
  const { key } = await createIssuer({ clock: systemClock }).createKeyPair('ecdsa-p256');
  await vault.storeBackupAccess(BACKUP_SSH_KEY_BEFORE, now);
  await vault.storeBackupAccess(BACKUP_SSH_KEY, key);
  await vault.storeBackupAccess(TARGET_HOST_KEYS, new Secret(''));
}
