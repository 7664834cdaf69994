import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { reveal } from '../model/reveal.ts';
import type { Secret } from '../model/secret.ts';
import { type ParsedCertificate, parseCertificate, tryParseCertificate } from '../model/x509.ts';
import type { Applies } from '../ports/applies.ts';
import type { DrillRecord, RehearsalRecord, UnreadReport } from '../ports/drill.ts';
import type { EncryptionRecord } from '../ports/encryption.ts';
import { reconcile } from '../ports/history-check.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import { type KeyRotationRecord, otherIn, signersIn } from '../ports/key-rotation.ts';
import type { Removal } from '../ports/removal.ts';
import { authoritiesIn, type RotationRecord } from '../ports/rotation.ts';
import {
  type AppliedSettings,
  CHANGED_BY_FILE,
  type ClusterIdentity,
  type ClusterKey,
  type ClusterKeyName,
  clusterKeyNames,
  type Inventory,
  type InventoryHost,
} from '../ports/vault.ts';
import { openApplies } from './applies.ts';
import { type FileSystem, readOptional } from './files.ts';
import { type AgeIdentity, readIdentity } from './identity.ts';
import {
  damaged,
  decodeAppliedSettings,
  decodeBackupAccess,
  decodeCaKey,
  decodeChangedBy,
  decodeDrill,
  decodeEncryption,
  decodeHeader,
  decodeIdentity,
  decodeInventory,
  decodeJoining,
  decodeKeyRotation,
  decodeRecipients,
  decodeRehearsal,
  decodeRemovals,
  decodeRotation,
} from './records.ts';
import { unseal } from './seal.ts';

/** The files of a key pair: the public half is unencrypted, the private key encrypted. */
export interface KeyFiles {
  public: string;
  key: string;
}

function keyFiles(folder: string, name: string, extension: string): KeyFiles {
  return { public: join(folder, `${name}.${extension}`), key: join(folder, `${name}.key.age`) };
}

export function vaultPaths(folder: string) {
  return {
    cluster: join(folder, 'cluster.age'),
    caCertificate: join(folder, 'etcd-ca.crt'),
    caKey: join(folder, 'etcd-ca.key.age'),
    rotation: join(folder, 'rotation.age'),
    keyRotation: join(folder, 'key-rotation.age'),
    clusterKeys: {
      'kubernetes-ca': keyFiles(folder, 'kubernetes-ca', 'crt'),
      'front-proxy-ca': keyFiles(folder, 'front-proxy-ca', 'crt'),
      'service-account': keyFiles(folder, 'service-account', 'pub'),
    } satisfies Record<ClusterKeyName, KeyFiles>,
    backupAccess: join(folder, 'backup-access.age'),
    encryption: join(folder, 'encryption.age'),
    removals: join(folder, 'removals.age'),
    recipients: join(folder, 'recipients.txt'),
    inventory: join(folder, 'inventory.json'),
    joining: join(folder, 'joining.json'),
    applied: join(folder, 'applied.age'),
    applies: join(folder, 'applies.age'),
    told: join(folder, 'told.json'),
    drill: join(folder, 'drill.json'),
    rehearsal: join(folder, 'rehearsal.json'),
    changedBy: join(folder, CHANGED_BY_FILE),
    knownHosts: join(folder, 'known_hosts'),
    readme: join(folder, 'README.txt'),
    lock: join(folder, 'vault.lock'),
  };
}

interface InClear {
  caCertificate: string | null;
  inventory: Inventory | null;
  joining: readonly InventoryHost[];
  changedBy: string | null;
}

export interface OpenVault extends InClear {
  is: 'open';
  identity: ClusterIdentity;
  age: AgeIdentity;
  /** The private key of etcd's CA. Null when the key or the CA's certificate is missing. */
  caKey: Secret | null;
  /** The key pairs of which both halves exist. */
  clusterKeys: ReadonlyMap<ClusterKeyName, ClusterKey>;
  /** Keys and credentials for the backup targets, by name. */
  backupAccess: ReadonlyMap<string, Secret>;
  /** The recipients for which the files are encrypted, as recorded in recipients.txt. */
  sealedTo: readonly string[];
  /** The recipients for which new files are encrypted. */
  sealsFor: readonly string[];
  told: AppliedSettings | null;
  /** The record of a rotation of etcd's CA; null when none is in progress. During a rotation, `caCertificate` and `caKey` come from this record. */
  rotation: RotationRecord | null;
  /**
   * The record of a rotation of Kubernetes' keys; null when none is in progress. During a rotation, `clusterKeys` takes the affected key pairs from this
   * record.
   */
  keyRotation: KeyRotationRecord | null;
  encryption: EncryptionRecord | null;
  applies: Applies | null;
  drill: DrillRecord | null;
  rehearsal: RehearsalRecord | null;
  unreadReports: readonly UnreadReport[];
  removals: readonly Removal[];
}

export interface SealedVault extends InClear {
  is: 'sealed';
  code: 'vault.identity-missing' | 'vault.identity-wrong';
  because: string;
  action?: string;
}

export type VaultContent = { is: 'absent' } | SealedVault | OpenVault;
/** The files alone give this content, without the recipients that a version records. */
export type FileContent = Exclude<VaultContent, OpenVault> | Omit<OpenVault, 'sealsFor'>;

/** Reads the vault. Checks each file separately, and that all files belong to the same cluster. Never writes. */
export async function openVault(fs: FileSystem, folder: string, identityFile: string): Promise<FileContent> {
  const { cluster } = vaultPaths(folder);
  const before = await readOptional(fs, cluster);
  try {
    return await readFiles(fs, folder, identityFile);
  } catch (error) {
    // Another process may have changed the files during the read, as part of a key rotation. If the `cluster` file has changed, the read is repeated.
    if ((await readOptional(fs, cluster)) === before) throw error;
    return readFiles(fs, folder, identityFile);
  }
}

async function readFiles(fs: FileSystem, folder: string, identityFile: string): Promise<FileContent> {
  const paths = vaultPaths(folder);
  // Another process may be writing the vault, so the files are read in the reverse order of writing. If this function finds one file, it therefore also finds
  // the files that were written earlier. The record of a CA rotation is read first, because a finishing rotation writes etcd-ca.crt and etcd-ca.key.age before
  // it removes that record.
  const rotationText = await readOptional(fs, paths.rotation);
  const keyRotationText = await readOptional(fs, paths.keyRotation);
  const appliedSettingsText = await readOptional(fs, paths.told);
  const inventoryText = await readOptional(fs, paths.inventory);
  const joiningText = await readOptional(fs, paths.joining);
  const caCertificate = await readOptional(fs, paths.caCertificate);
  const caKeyText = await readOptional(fs, paths.caKey);
  const halves = await readClusterKeys(fs, paths.clusterKeys);
  const sealedIdentity = await readOptional(fs, paths.cluster);
  if (sealedIdentity === null) {
    const left = [
      rotationText,
      keyRotationText,
      appliedSettingsText,
      inventoryText,
      joiningText,
      caCertificate,
      caKeyText,
      ...halves.map((h) => h.public),
    ].some((text) => text !== null);
    // A vault with leftover files must not be reported as absent, because absent means that no cluster was ever bootstrapped.
    if (left)
      throw new KeelsonError('vault.unreadable', `${paths.cluster} is missing, but other files of the vault exist.`, {
        where: paths.cluster,
      });
    return { is: 'absent' };
  }
  const inventory = inventoryText === null ? null : decodeInventory(inventoryText, paths.inventory);
  const certificate = caCertificate === null ? null : readCa(caCertificate, paths.caCertificate);
  // The check is skipped during a CA rotation: a crash may have left the inventory and the certificate inconsistent, and the rotation record says which CA
  // signs.
  if (rotationText === null) checkInventory(inventory, certificate, paths);
  checkClusterKeys(inventory, halves);
  const joining = joiningText === null ? [] : decodeJoining(joiningText, paths.joining);
  const changedByText = await readOptional(fs, paths.changedBy);
  const changedBy = changedByText === null ? null : decodeChangedBy(changedByText, paths.changedBy);
  const clear = { caCertificate, inventory, joining, changedBy };
  const recipients = await readOptional(fs, paths.recipients);
  const sealedTo = recipients === null ? [] : decodeRecipients(recipients, paths.recipients);

  const age = await readIdentity(fs, identityFile);
  if (age === null) {
    const because = `The identity file ${identityFile} does not exist.`;
    return { is: 'sealed', code: 'vault.identity-missing', because, ...clear };
  }
  const opened = await unseal(sealedIdentity, age);
  if (opened.is === 'not-for-us' && !age.recipients.some((r) => sealedTo.includes(r))) {
    const because = `${identityFile} (${age.recipients.join(', ')}) is not one of the vault’s recipients (${sealedTo.join(', ')}).`;
    return { is: 'sealed', code: 'vault.identity-wrong', because, ...clear };
  }
  if (opened.is !== 'opened') throw damaged(paths.cluster, 'it cannot be opened');
  const identity = decodeIdentity(opened.plaintext, paths.cluster);
  if (inventory !== null && inventory.clusterUid !== identity.clusterUid) {
    throw damaged(
      paths.inventory,
      `it belongs to the cluster ${inventory.clusterUid}, but the vault belongs to ${identity.clusterUid}`,
    );
  }
  for (const one of halves) checkPublicHalf(one);
  const openKey = (armored: string, half: string, where: string): Promise<Secret> =>
    openPair(armored, age, identity, half, where);
  const rotated = {
    rotation: rotationText === null ? null : await openRotation(rotationText, age, identity, paths.rotation),
    keyRotation:
      keyRotationText === null ? null : await openKeyRotation(keyRotationText, age, identity, paths.keyRotation),
    halves: new Map(
      [{ name: 'etcd-ca' as const, public: caCertificate }, ...halves].flatMap(({ name, public: pem }) =>
        pem === null ? [] : [[name, pem] as const],
      ),
    ),
  };
  const { rotation, keyRotation, history } = reconcile(identity.history, rotated, folder);
  // A CA key without a certificate is ignored. It is left over from a crash while the CA was being stored, so it has not signed anything.
  const caKey =
    caKeyText === null || caCertificate === null || rotation !== null
      ? null
      : await openKey(caKeyText, caCertificate, paths.caKey);
  const clusterKeys = new Map<ClusterKeyName, ClusterKey>();

  const signers = keyRotation === null ? null : signersIn(keyRotation);
  for (const { name, public: half, key, files } of halves) {
    const signer = signers?.get(name);
    if (signer !== undefined) clusterKeys.set(name, signer);
    else if (half !== null && key !== null)
      clusterKeys.set(name, { public: half, key: await openKey(key, half, files.key) });
  }
  const backupAccess = await openBackupAccess(fs, paths.backupAccess, age);
  const told = appliedSettingsText === null ? null : decodeAppliedSettings(appliedSettingsText, paths.told);

  const signs = rotation === null ? null : authoritiesIn(rotation).signs;
  const authority = signs === null ? { caKey } : signedBy(signs, inventory);
  return {
    is: 'open',
    identity: history === undefined ? identity : { ...identity, history },
    age,
    clusterKeys,
    backupAccess,
    sealedTo,
    told,
    rotation,
    keyRotation,
    encryption: await openEncryption(fs, paths.encryption, age, identity),
    applies: await openApplies(fs, paths.applies, age, identity.clusterUid),
    removals: await openRemovals(fs, paths.removals, age),
    ...(await readReports(fs, paths, identity.clusterUid)),
    ...clear,
    ...authority,
  };
}

/**
 * During a rotation of etcd's CA, returns the signing CA as the vault's `caKey` and `caCertificate`. Also returns the inventory with that CA's fingerprint,
 * because the stored fingerprint may be stale after a crash.
 */
function signedBy({ certificate, key }: CertificatePair, inventory: Inventory | null) {
  const { fingerprint256: caFingerprint256 } = parseCertificate(certificate);
  return {
    caKey: key,
    caCertificate: certificate,
    inventory: inventory === null ? null : { ...inventory, caFingerprint256 },
  };
}

async function openRotation(
  armored: string,
  age: AgeIdentity,
  identity: ClusterIdentity,
  where: string,
): Promise<RotationRecord> {
  const { record, clusterUid } = decodeRotation(await openSealed(armored, age, where), where);
  if (clusterUid !== identity.clusterUid) throw damaged(where, `it belongs to another cluster, ${clusterUid}`);
  const former = record.outright === true ? [] : [record.lent ?? record.former];
  for (const { certificate, key } of [...former, record.next])
    if (!isPair(certificate, key)) throw damaged(where, 'a key in it does not belong to its certificate');
  return record;
}

async function openKeyRotation(
  armored: string,
  age: AgeIdentity,
  identity: ClusterIdentity,
  where: string,
): Promise<KeyRotationRecord> {
  const { record, clusterUid } = decodeKeyRotation(await openSealed(armored, age, where), where);
  if (clusterUid !== identity.clusterUid) throw damaged(where, `it belongs to another cluster, ${clusterUid}`);
  const others = [...record.keys.keys()].flatMap((name) => otherIn(record, name) ?? []);
  for (const pair of [...signersIn(record).values(), ...others])
    if (!isPair(pair.public, pair.key)) throw damaged(where, 'a key in it does not belong to its public half');
  return record;
}

/** Decrypts a file of a vault whose cluster.age has been opened. */
async function openSealed(armored: string, age: AgeIdentity, where: string): Promise<Secret> {
  const opened = await unseal(armored, age);
  if (opened.is !== 'opened') throw damaged(where, 'it cannot be decrypted, although cluster.age can');
  return opened.plaintext;
}

async function openBackupAccess(fs: FileSystem, path: string, age: AgeIdentity): Promise<ReadonlyMap<string, Secret>> {
  const text = await readOptional(fs, path);
  return text === null ? new Map() : decodeBackupAccess(await openSealed(text, age, path), path);
}

async function openRemovals(fs: FileSystem, path: string, age: AgeIdentity): Promise<readonly Removal[]> {
  const text = await readOptional(fs, path);
  return text === null ? [] : decodeRemovals(await openSealed(text, age, path), path);
}

/** Reads the records of the last drill and rehearsal. A damaged one is only named, because a report must never lock a user out of the vault. */
async function readReports(fs: FileSystem, paths: { drill: string; rehearsal: string }, clusterUid: string) {
  const unreadReports: UnreadReport[] = [];
  const read = async (path: string): Promise<string> => {
    try {
      const text = await readOptional(fs, path);
      if (text !== null) decodeHeader(text, path);
      return text ?? '';
    } catch (error) {
      const { code, message } = asKeelsonError(error);
      unreadReports.push({ code, message });
      return '';
    }
  };
  const drill = decodeDrill(await read(paths.drill), clusterUid);
  return { drill, rehearsal: decodeRehearsal(await read(paths.rehearsal), clusterUid), unreadReports };
}

async function openEncryption(
  fs: FileSystem,
  path: string,
  age: AgeIdentity,
  identity: ClusterIdentity,
): Promise<EncryptionRecord | null> {
  const text = await readOptional(fs, path);
  if (text === null) return null;
  const { record, clusterUid } = decodeEncryption(await openSealed(text, age, path), path);
  if (clusterUid !== identity.clusterUid) throw damaged(path, `it belongs to another cluster, ${clusterUid}`);
  return record;
}

interface Halves {
  name: ClusterKeyName;
  public: string | null;
  key: string | null;
  files: KeyFiles;
}

async function readClusterKeys(fs: FileSystem, files: Record<ClusterKeyName, KeyFiles>): Promise<Halves[]> {
  return Promise.all(
    clusterKeyNames.map(async (name) => {
      // The public half is read before the private key, the reverse order of writing. So if the public half exists, the key is found too.
      const half = await readOptional(fs, files[name].public);
      return { name, public: half, key: await readOptional(fs, files[name].key), files: files[name] };
    }),
  );
}

function readCa(pem: string, where: string): ParsedCertificate {
  const certificate = tryParseCertificate(pem);
  if (certificate === null) throw damaged(where, 'it is not a PEM certificate');
  return certificate;
}

/** Names a damaged certificate or public key, so that the intact private key is not blamed. */
function checkPublicHalf({ name, public: pem, files }: Halves): void {
  if (pem === null) return;
  try {
    createPublicKey(pem);
  } catch {
    throw damaged(files.public, `it is not a PEM ${name === 'service-account' ? 'public key' : 'certificate'}`);
  }
}

function checkInventory(
  inventory: Inventory | null,
  ca: ParsedCertificate | null,
  paths: { inventory: string; caCertificate: string },
): void {
  if (inventory === null) return;
  if (ca === null)
    throw new KeelsonError('vault.unreadable', `${paths.caCertificate} is missing.`, { where: paths.caCertificate });
  if (ca.fingerprint256 !== inventory.caFingerprint256) {
    throw new KeelsonError('vault.ca-mismatch', `${paths.caCertificate} and ${paths.inventory} record different CAs.`, {
      action: 'Restore both files, and etcd-ca.key.age, from the same backup of the vault directory.',
      where: paths.caCertificate,
    });
  }
}

/**
 * Throws when the cluster has nodes, but the certificate or public key of one of its key pairs is missing. Otherwise keelson would create a new key pair, which
 * no node would trust.
 */
function checkClusterKeys(inventory: Inventory | null, halves: readonly Halves[]): void {
  const missing = inventory?.settings === undefined ? undefined : halves.find((half) => half.public === null);
  if (missing === undefined) return;
  throw new KeelsonError('vault.unreadable', `${missing.files.public} is missing.`, { where: missing.files.public });
}

async function openPair(
  armored: string,
  age: AgeIdentity,
  identity: ClusterIdentity,
  half: string,
  where: string,
): Promise<Secret> {
  const { key, clusterUid } = decodeCaKey(await openSealed(armored, age, where), where);
  if (clusterUid !== identity.clusterUid) throw damaged(where, `it belongs to another cluster, ${clusterUid}`);
  if (!isPair(half, key)) {
    throw new KeelsonError(
      'vault.ca-mismatch',
      `${where} does not belong to the certificate, or public key, next to it.`,
      { where },
    );
  }
  return key;
}

/** Whether a private key belongs to `half`, which is a certificate or a public key in PEM. */
export function isPair(half: string, key: Secret): boolean {
  try {
    const privateKey = createPrivateKey(reveal(key));
    return half.includes('-----BEGIN CERTIFICATE-----')
      ? new X509Certificate(half).checkPrivateKey(privateKey)
      : createPublicKey(half).equals(createPublicKey(privateKey));
  } catch {
    return false;
  }
}
