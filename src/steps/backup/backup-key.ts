import { BACKUP_SSH_KEY } from '../../desired/backup.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';

/** Creates the key with which machines log in to the SSH targets of backups. */
export const backupKey = defineStep({
  kind: 'backup-key',
  risk: 'safe',
  title: () => 'create the SSH key for backups in the vault',
  reads: () => ['vault'],
  judge: (_params, { facts }) => {
    const vault = facts.vault.is === 'known' ? facts.vault.value : null;
    const there = vault?.is === 'open' && vault.backupAccess?.has(BACKUP_SSH_KEY) === true;
    return verdictFor(
      there
        ? []
        : [{ summary: 'create an SSH key, sealed; keelson backup access prints its public half for the targets' }],
    );
  },
  apply: async (_params, ctx) => {
    // Every version of OpenSSH can read this type of key in PEM.
    const { key } = await ctx.pki.createKeyPair('ecdsa-p256');
    await ctx.vault.storeBackupAccess(BACKUP_SSH_KEY, key);
  },
});
