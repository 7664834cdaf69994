import type { ClusterConfig } from '../config/schema.ts';
import { digestOf } from '../model/canonical-json.ts';
import { type EncryptionState, placedPart } from '../ports/encryption.ts';
import type { NameValue } from '../render/kubeadm-config.ts';
import { paths } from './paths.ts';
import { secretKeysFile } from './secret-keys.ts';

/**
 * The etcd key under which keelson records the encryption keys in use, with an encrypted copy of those keys. So each backup contains the keys for its data.
 */
export const ENCRYPTION_KEY = 'keelson/encryption';
export const ENCRYPTION_FLAG = 'encryption-provider-config';

const FILE = new RegExp(`^${paths.pkiDirectory}/encryption-(\\d+)-[0-9a-f]{8}\\.yaml$`);

/**
 * Returns the path of the EncryptionConfiguration on control planes; null when API servers need none. Each set of keys has its own file. So the arguments of an
 * API server prove which keys it has read, and no key disappears from a file that a server still uses.
 */
export function encryptionFile(state: EncryptionState | undefined): string | null {
  if (state === undefined || state.reads.length === 0) return null;
  return `${paths.pkiDirectory}/encryption-${state.serial}-${digestOf(placedPart(state)).slice(-8)}.yaml`;
}

/** Returns the serial number of the EncryptionConfiguration in a path that {@link encryptionFile} has made; null for any other path. */
export function serialOf(path: string): number | null {
  const serial = FILE.exec(path)?.[1];
  return serial === undefined ? null : Number(serial);
}

interface Encrypting {
  config: ClusterConfig;
  encryption?: EncryptionState | undefined;
}

/**
 * Returns the file of keelson that API servers must use; null for none. The user's own file takes its place as soon as cluster.yaml names it. The vault
 * records that only after all API servers have switched.
 */
export function servedFile({ config, encryption }: Encrypting): string | null {
  return secretKeysFile(config) === null ? encryptionFile(encryption) : null;
}

export function withEncryption<T extends { extraArgs: readonly NameValue[] }>(server: T, desired: Encrypting): T {
  const value = servedFile(desired);
  return value === null ? server : { ...server, extraArgs: [...server.extraArgs, { name: ENCRYPTION_FLAG, value }] };
}
