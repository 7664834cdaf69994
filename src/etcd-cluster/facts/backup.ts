import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import type { Vault, VaultState } from '../../ports/vault.ts';
import { type BackupFileKey, backupFileKeys } from '../render/backup.ts';
import { isOurs, metadataOf, objectNames } from '../render/names.ts';
import { live } from './objects.ts';

export interface BackupFact {
  /** The files in the Secret for backups, without keys and credentials; null when the Secret does not exist. */
  secret: { files: Readonly<Partial<Record<BackupFileKey, string>>>; isOurs: boolean } | null;
  vault: VaultState;
}

/** Reads the Secret and the vault that backups need; null when the configuration has no backups. */
export async function readBackup(
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  vault: Pick<Vault, 'read'>,
  config: EtcdClusterConfig,
): Promise<BackupFact | null> {
  if (config.spec.backup === undefined) return null;
  const [found, state] = await Promise.all([live(api, call, backupSecret(config)), vault.read()]);
  if (found === null) return { secret: null, vault: state };
  const { data = {} } = found as { data?: Readonly<Record<string, string>> };
  const files = backupFileKeys.map((key) => [key, Buffer.from(data[key] ?? '', 'base64').toString('utf8')]);
  return { secret: { files: Object.fromEntries(files), isOurs: isOurs(config, found) }, vault: state };
}

/** Returns the Secret that contains the backup program. Only its metadata is filled in, not its data. */
export function backupSecret(config: EtcdClusterConfig): KubeObject {
  return { apiVersion: 'v1', kind: 'Secret', metadata: metadataOf(config, objectNames(config).backup) };
}

/**
 * Returns the backup CronJob and Secret if they still exist after backups were removed from the configuration. Only their kind and metadata are returned. For a
 * reset, returns the Secret even if backups are still configured. A Secret that the user may not read counts as absent, because such a user cannot have set up
 * backups.
 */
export async function backupRemains(
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  config: EtcdClusterConfig,
  isReset: boolean,
): Promise<readonly KubeObject[]> {
  const cronJob = { apiVersion: 'batch/v1', kind: 'CronJob', metadata: metadataOf(config, objectNames(config).backup) };
  const isWanted = config.spec.backup !== undefined;
  const left = [...(isWanted ? [] : [cronJob]), ...(isWanted && !isReset ? [] : [backupSecret(config)])];
  const found = await Promise.all(
    left.map(async ({ apiVersion, kind, metadata: { name } }) => {
      const { namespace } = config.metadata;
      const got = await api.get(call, { apiVersion, kind, name, namespace });
      return got.is === 'ok' && isOurs(config, got.object) ? [{ apiVersion, kind, metadata: got.object.metadata }] : [];
    }),
  );
  return found.flat();
}
