import { basename, dirname, join } from 'node:path';
import { syncFolder } from '../files/sync-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Secret } from '../model/secret.ts';
import type { EncryptionRecord } from '../ports/encryption.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import { type KeyRotationRecord, signersIn } from '../ports/key-rotation.ts';
import type { Removal } from '../ports/removal.ts';
import { authoritiesIn, type RotationRecord } from '../ports/rotation.ts';
import {
  type AppliedSettings,
  type ClusterIdentity,
  type ClusterKey,
  type ClusterKeyName,
  clusterKeyNames,
  type Inventory,
  type InventoryHost,
} from '../ports/vault.ts';
import {
  ensureFolder,
  type FileSystem,
  failingAs,
  makePrivate,
  readOptional,
  realFileSystem,
  writeAtomic,
} from './files.ts';
import { ensureIdentity, readIdentity } from './identity.ts';
import { withFileLock } from './lock.ts';
import { isPair, vaultPaths } from './open.ts';
import { vaultReadme } from './readme.ts';
import { wantedRecipients } from './recipients.ts';
import {
  decodeAppliedSettings,
  decodeBackupAccess,
  decodeCaKey,
  decodeChangedBy,
  decodeEncryption,
  decodeIdentity,
  decodeInventory,
  decodeJoining,
  decodeRemovals,
  decodeRotation,
  encodeAppliedSettings,
  encodeBackupAccess,
  encodeCaKey,
  encodeEncryption,
  encodeIdentity,
  encodeInventory,
  encodeJoining,
  encodeKeyRotation,
  encodeRecipients,
  encodeRemovals,
  encodeRotation,
} from './records.ts';
import { checkRecipients, seal, unseal } from './seal.ts';
import type { VaultOptions } from './vault.ts';

interface Records {
  joining: readonly InventoryHost[];
  told: AppliedSettings | null;
  backupAccess: ReadonlyMap<string, Secret>;
  encryption?: EncryptionRecord;
  removals?: readonly Removal[];
}

/** A vault may be damaged, or impossible to decrypt. These are the parts of it that can still be read. */
export interface VaultRemains extends Records {
  identity: ClusterIdentity | null;
  inventory: Inventory | null;
  etcdCa: CertificatePair | null;
  /** Both CAs of a rotation that was in progress. Absent when there was none. */
  rotated?: readonly CertificatePair[];
  /** The CA in the files that cluster.yaml names. Absent when there is none, or when its key is gone. */
  own?: CertificatePair;
}

/** The content of a new vault that is rebuilt for a running cluster. */
export interface RecoveredVault extends Records {
  identity: ClusterIdentity;
  inventory: Inventory;
  /** etcd's CA. `key` is null when no machine has the private key. */
  etcdCa: { certificate: string; key: Secret | null };
  clusterKeys: ReadonlyMap<ClusterKeyName, ClusterKey>;
  /** Set when the private key of etcd's CA is lost. The new vault then begins with this rotation, which replaces that CA. */
  rotation?: RotationRecord;
  /** The rotation of Kubernetes' keys that was in progress when the vault was lost. */
  keyRotation?: KeyRotationRecord;
}

/**
 * Reads each part of a vault separately. Leaves out parts that are missing, damaged or encrypted for other recipients. Rejects if a file has merge conflicts or
 * is from a newer keelson, because such a file is still usable and must not be replaced.
 */
export async function readRemains({
  folder,
  identityFile,
  fs = realFileSystem,
}: Pick<VaultOptions, 'folder' | 'identityFile' | 'fs'>): Promise<VaultRemains> {
  const paths = vaultPaths(folder);
  const age = await readIdentity(fs, identityFile);
  const clear = async <T>(path: string, decode: (text: string, where: string) => T): Promise<T | null> => {
    const text = await readOptional(fs, path);
    return text === null ? null : ifWhole(() => decode(text, path));
  };
  const sealed = async <T>(path: string, decode: (text: Secret, where: string) => T): Promise<T | null> => {
    const text = await readOptional(fs, path);
    if (text === null || age === null) return null;
    const opened = await unseal(text, age);
    return opened.is === 'opened' ? ifWhole(() => decode(opened.plaintext, path)) : null;
  };
  const certificate = await readOptional(fs, paths.caCertificate);
  const key = (await sealed(paths.caKey, decodeCaKey))?.key;
  const rotation = (await sealed(paths.rotation, decodeRotation))?.record;
  const encryption = (await sealed(paths.encryption, decodeEncryption))?.record;
  const removals = await sealed(paths.removals, decodeRemovals);
  // The new CA of a rotation is not recovered if the old CA has cross-signed it. Members may trust the new CA only through the cross-signed certificate, and a
  // new vault does not keep that certificate. So the new CA counts as lost, and is replaced.
  const pairs =
    rotation === undefined ? [] : [rotation.former, ...(rotation.cross === undefined ? [rotation.next] : [])];
  const rotated = pairs.filter((pair) => isPair(pair.certificate, pair.key));
  return {
    identity: await sealed(paths.cluster, decodeIdentity),
    inventory: await clear(paths.inventory, decodeInventory),
    etcdCa: certificate !== null && key !== undefined && isPair(certificate, key) ? { certificate, key } : null,
    ...(rotated.length === 0 ? {} : { rotated }),
    ...(encryption === undefined ? {} : { encryption }),
    ...(removals === null ? {} : { removals }),
    joining: (await clear(paths.joining, decodeJoining)) ?? [],
    told: await clear(paths.told, decodeAppliedSettings),
    backupAccess: (await sealed(paths.backupAccess, decodeBackupAccess)) ?? new Map(),
  };
}

function ifWhole<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'vault.unreadable') return null;
    throw error;
  }
}

export interface VaultWritten {
  /** The path of the age identity, if keelson has just created it; otherwise null. The user must be told to keep this file safe. */
  identityMade: string | null;
  /** The directory with the files of the old vault; null when there were none. */
  setAside: string | null;
}

/**
 * Writes a new vault in place of a lost one. First copies the old files to a separate folder. `cluster.age` is removed first and written last, so a
 * half-written vault is unreadable, and no keelson command changes a machine based on it.
 */
export async function writeRecovered(options: VaultOptions, vault: RecoveredVault): Promise<VaultWritten> {
  const { folder, identityFile, clock, fs = realFileSystem } = options;
  const paths = vaultPaths(folder);
  checkRecipients(options.recipients);
  checkPairs(vault);
  await ensureFolder(fs, folder);
  return withFileLock(paths.lock, { fs, clock }, async () => {
    await makePrivate(fs, folder);
    const { identity: age, made } = await ensureIdentity(fs, identityFile, clock);
    const contents = await contentsOf(options, vault, wantedRecipients(age, options.recipients));
    const setAside = await copyAside(options);
    await remove(fs, paths.cluster);
    // A recovery does not change the cluster, so the record of the keelson that did stays, unless it is damaged.
    const changedBy = (await readOptional(fs, paths.changedBy)) ?? '';
    if (ifWhole(() => decodeChangedBy(changedBy, paths.changedBy)) === null) await remove(fs, paths.changedBy);
    for (const path of recordPaths(paths)) if (!contents.has(path)) await remove(fs, path);
    for (const [path, content] of contents) await writeAtomic(fs, path, content);
    return { identityMade: made ? identityFile : null, setAside };
  });
}

function checkPairs({ etcdCa, clusterKeys }: RecoveredVault): void {
  const pairs = [...clusterKeys.values(), { public: etcdCa.certificate, key: etcdCa.key }];
  if (pairs.every(({ public: half, key }) => key === null || isPair(half, key))) return;
  throw new KeelsonError(
    'vault.ca-mismatch',
    'keelson did not write the new vault, because one of the cluster’s private keys does not match its certificate or public key',
    {
      action:
        'On the machines, check that the key of each CA matches its certificate, and that sa.key matches sa.pub. Replace the wrong file with a correct copy, then run the same command again.',
    },
  );
}

/** Returns the new files in the order in which they must be written. */
async function contentsOf(
  { folder, cluster }: VaultOptions,
  {
    identity,
    inventory,
    etcdCa,
    clusterKeys,
    encryption,
    joining,
    told,
    backupAccess,
    rotation,
    keyRotation,
    removals,
  }: RecoveredVault,
  recipients: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const paths = vaultPaths(folder);
  const files = new Map([
    [paths.readme, vaultReadme(cluster)],
    [paths.recipients, encodeRecipients(recipients)],
  ]);
  const put = async (path: string, key: Secret): Promise<void> => {
    files.set(path, await seal(encodeCaKey(key, identity.clusterUid), recipients));
  };
  for (const [name, pair] of new Map([...clusterKeys, ...(keyRotation === undefined ? [] : signersIn(keyRotation))])) {
    await put(paths.clusterKeys[name].key, pair.key);
    files.set(paths.clusterKeys[name].public, pair.public);
  }
  if (etcdCa.key !== null) await put(paths.caKey, etcdCa.key);
  files.set(
    paths.caCertificate,
    rotation === undefined ? etcdCa.certificate : authoritiesIn(rotation).signs.certificate,
  );
  if (rotation !== undefined)
    files.set(paths.rotation, await seal(encodeRotation(rotation, identity.clusterUid), recipients));
  if (keyRotation !== undefined)
    files.set(paths.keyRotation, await seal(encodeKeyRotation(keyRotation, identity.clusterUid), recipients));
  if (backupAccess.size > 0) files.set(paths.backupAccess, await seal(encodeBackupAccess(backupAccess), recipients));
  if (encryption !== undefined)
    files.set(paths.encryption, await seal(encodeEncryption(encryption, identity.clusterUid), recipients));
  if (removals !== undefined) files.set(paths.removals, await seal(encodeRemovals(removals), recipients));
  files.set(paths.inventory, encodeInventory(inventory));
  if (joining.length > 0) files.set(paths.joining, encodeJoining(joining));
  if (told !== null) files.set(paths.told, encodeAppliedSettings(told));
  return files.set(paths.cluster, await seal(encodeIdentity(identity), recipients));
}

/** Returns the paths of the vault files that a recovery replaces. Host keys, keelson's version, journals and saved plans are not included: they stay as they are. */
export function recordPaths({
  knownHosts: _hosts,
  changedBy: _changedBy,
  lock: _lock,
  readme: _readme,
  ...paths
}: ReturnType<typeof vaultPaths>) {
  const { clusterKeys, ...single } = paths;
  return [
    ...clusterKeyNames.flatMap((name) => [clusterKeys[name].key, clusterKeys[name].public]),
    ...Object.values(single),
  ];
}

/** Copies the vault's files to a new subdirectory, before the recovery replaces them. Returns the subdirectory's path; null when there are no files. */
async function copyAside({ folder, clock, fs = realFileSystem }: VaultOptions): Promise<string | null> {
  const stamp = clock.now().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').toLowerCase();
  const target = join(folder, `before-recovery-${stamp}z`);
  let copied = false;
  for (const path of recordPaths(vaultPaths(folder))) {
    const text = await readOptional(fs, path);
    if (text === null) continue;
    if (!copied) await ensureFolder(fs, target);
    copied = true;
    await writeAtomic(fs, join(target, basename(path)), text);
  }
  return copied ? target : null;
}

async function remove(fs: FileSystem, path: string): Promise<void> {
  if ((await readOptional(fs, path)) === null) return;
  await failingAs(path, () => fs.unlink(path));
  await syncFolder(fs, dirname(path));
}
