import { BACKUP_SSH_KEY, BACKUP_SSH_KEY_BEFORE, type BackupTarget, TARGET_HOST_KEYS } from '../../desired/backup.ts';
import { KeelsonError } from '../../model/errors.ts';
import { Secret } from '../../model/secret.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { sshPublicKey } from '../../pki/ssh-key.ts';
import type { Vault } from '../../ports/vault.ts';
import { accessKeyIdOf, s3Credentials } from '../../vault/s3-credentials.ts';
import { readEtcdCluster } from '../etcd-cluster/read.ts';
import type { OpenOptions } from '../open/context.ts';
import { systemClock } from '../open/local.ts';
import { changeVault } from '../vault/with-vault.ts';
import { type LocatedBackups, locateBackups, targetsOf } from './open-targets.ts';

export interface BackupAccess {
  cluster: string;
  targets: readonly {
    target: string;
    kind: BackupTarget['kind'];
    /** Whether the vault has the credentials or the key for the target. */
    ready: boolean;
    /** The line for `authorized_keys` on an SSH target. */
    publicKey?: string;
    /** The id of the access key that the vault has for an S3 target. */
    accessKeyId?: string;
  }[];
}

/** Asks for the credentials of one S3 target. Returns null to keep the stored credentials. */
export type AskCredentials = (target: string) => Promise<{ id: string; secret: Secret } | null>;

interface AccessRequest {
  replace: boolean;
  ask: AskCredentials;
}

/**
 * Stores missing S3 credentials and a missing SSH key in the vault. Returns the access status of each backup target, with the public key to authorise on SSH targets. With `replace`,
 * asks for all credentials again, creates a new SSH key, and forgets the host keys of the SSH targets. Rejects with `usage`, and stores nothing, if an access key
 * can never work.
 */
export async function giveAccess(options: OpenOptions, request: AccessRequest): Promise<BackupAccess> {
  const give = async () => store(await locateBackups(options), request);
  return (await readEtcdCluster(options)) === null ? changeVault(options, 'backup access', give) : give();
}

async function store(located: LocatedBackups, { replace, ask }: AccessRequest): Promise<BackupAccess> {
  const targets = targetsOf(located);
  const vault = located.vault();
  const before = await vault.backupAccess();
  const answers = new Map<string, Secret | null>();
  for (const { access, kind, label } of targets) {
    if (kind !== 's3' || access === null || answers.has(access) || (before.has(access) && !replace)) continue;
    const given = await ask(label);
    answers.set(access, given === null ? null : usableCredentials(label, given.id, given.secret));
  }
  for (const [access, credentials] of answers)
    if (credentials !== null) await vault.storeBackupAccess(access, credentials);
  if (targets.some(({ kind }) => kind === 'ssh') && (replace || !before.has(BACKUP_SSH_KEY)))
    await createSshKey(vault, before.get(BACKUP_SSH_KEY));
  const known = await vault.backupAccess();
  const { cluster } = located;
  return {
    cluster,
    targets: targets.map(({ label, kind, access }) => {
      const stored = access === null ? undefined : known.get(access);
      return {
        target: label,
        kind,
        ready: access === null || stored !== undefined,
        ...(stored !== undefined && kind === 'ssh' && { publicKey: sshPublicKey(stored, `keelson-${cluster}`) }),
        ...(stored !== undefined && kind === 's3' && { accessKeyId: accessKeyIdOf(stored) }),
      };
    }),
  };
}

/** Whether the id has the form that AWS gives to keys of a session, as from a role or a single sign-on. They work only with the session's token. */
export function isTemporaryKey(id: string): boolean {
  return /^ASIA[A-Z0-9]{12,}$/.test(id);
}

export function temporaryKey(target: string, id: string): KeelsonError {
  return new KeelsonError('usage', `the access key ${id} for ${target} is temporary, so backups would fail with it`, {
    action: 'Create a user that may only list, read and write this bucket, and give that user’s permanent access key.',
  });
}

function usableCredentials(target: string, id: string, secret: Secret): Secret {
  if (isTemporaryKey(id)) throw temporaryKey(target, id);
  if (!secret.isOneLine())
    throw new KeelsonError('usage', `the secret access key for ${target} is empty, or has several lines`, {
      action: 'Run the command again, and give the secret as the server has shown it.',
    });
  return s3Credentials(id, secret);
}

/** Creates a new SSH key for the backup targets. The previous key is kept, because the machines still need it for targets that do not accept the new key yet. */
async function createSshKey(vault: Vault, now: Secret | undefined): Promise<void> {
  // The first apply creates the vault, and the key with it.
  if ((await vault.read()).is !== 'open') return;
  const { key } = await createIssuer({ clock: systemClock }).createKeyPair('ecdsa-p256');
  if (now !== undefined) await vault.storeBackupAccess(BACKUP_SSH_KEY_BEFORE, now);
  await vault.storeBackupAccess(BACKUP_SSH_KEY, key);
  if (now !== undefined) await vault.storeBackupAccess(TARGET_HOST_KEYS, new Secret(''));
}
