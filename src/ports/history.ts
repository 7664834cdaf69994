import { publicHalvesIn } from '../model/trusted.ts';
import { publicKeySha256 } from '../model/x509.ts';
import type { KeyRotationRecord } from './key-rotation.ts';
import type { RotationRecord, RotationState } from './rotation.ts';
import type { ClusterKeyName } from './vault.ts';

/** The keys that a rotation can replace. */
export type KeyName = 'etcd-ca' | ClusterKeyName | 'encryption-key';

/**
 * Identifies a key without revealing it: the key's kind (such as `etcd-ca`), a colon, and its fingerprint. An encryption key has its own name in place of a
 * fingerprint.
 */
export type KeyId = string;

export interface PastRotation extends RotationState {
  /** ISO 8601. */
  begunAt: string;
  from: readonly KeyId[];
  to: readonly KeyId[];
  ended?: true;
}

export interface Theft {
  /** When the theft was recorded, in ISO 8601. */
  at: string;
  keys: readonly KeyId[];
}

/** The record of every rotation of a CA or of the service account key, and of every key theft. Machines and backups have a copy. */
export interface History {
  /** A counter that increases when a rotation begins or ends, and with each recorded key theft. */
  serial: number;
  rotations: readonly PastRotation[];
  thefts: readonly Theft[];
}

/** The keys that the cluster used when a backup was made. A restore checks them before it stops anything. */
export interface BackupKeys {
  /** The keys that the cluster trusted when the backup was made. */
  inUse: readonly KeyId[];
  /** Whose keys encrypt objects in etcd: those of the vault, those of the user's own EncryptionConfiguration, or none. */
  encryption: 'vault' | 'own' | 'none';
  history: History;
}

export const NO_HISTORY: History = { serial: 0, rotations: [], thefts: [] };

export type AnyRecord = RotationRecord | KeyRotationRecord;

/** Returns the id of each certificate or public key in a PEM text. */
export function keyIds(name: KeyName, pem: string): readonly KeyId[] {
  return publicHalvesIn(pem).map((half) => `${name}:${publicKeySha256(half)}`);
}

export function nameOfKey(id: KeyId): KeyName {
  return id.slice(0, id.indexOf(':')) as KeyName;
}

/** Converts the vault's record of a rotation into an entry of the rotation history. */
export function entryFor(record: AnyRecord): PastRotation {
  const idsOf = (side: 'former' | 'next') =>
    'keys' in record
      ? [...record.keys].flatMap(([name, pairs]) => keyIds(name, pairs[side].public).slice(0, 1))
      : keyIds('etcd-ca', record[side].certificate).slice(0, 1);
  const { begunAt, pass, back } = record;
  return { begunAt, from: idsOf('former'), to: idsOf('next'), pass, ...(back === undefined ? {} : { back }) };
}

export function isSameRotation(one: PastRotation, other: PastRotation): boolean {
  return one.begunAt === other.begunAt && one.to.join() === other.to.join();
}

/** Returns the history with this rotation added, or with its entry updated. If the rotation replaces stolen keys, the theft is added too. */
export function withRotation(history: History = NO_HISTORY, record: AnyRecord, ended = false): History {
  const entry: PastRotation = { ...entryFor(record), ...(ended ? { ended } : {}) };
  const known = history.rotations.find((one) => isSameRotation(one, entry));
  const changed = {
    ...history,
    serial: history.serial + Number(known === undefined) + Number(ended),
    rotations:
      known === undefined
        ? [...history.rotations, entry]
        : history.rotations.map((one) => (one === known ? entry : one)),
  };
  return 'stolen' in record ? withTheft(changed, { at: record.begunAt, keys: entry.from }) : changed;
}

/** Returns the history with the renewal of a CA, which it lists as a rotation from a key to the same key. */
export function withRenewal(history: History = NO_HISTORY, name: KeyName, certificate: string, at: string): History {
  const ids = keyIds(name, certificate);
  const entry: PastRotation = { begunAt: at, from: ids, to: ids, pass: 'drop', ended: true };
  return { ...history, serial: history.serial + 1, rotations: [...history.rotations, entry] };
}

export function isRenewal({ from, to }: PastRotation): boolean {
  return from.join() === to.join();
}

/** Adds a theft to the history. Returns the history unchanged if it already lists all these keys as stolen. */
export function withTheft(history: History = NO_HISTORY, theft: Theft): History {
  if (theft.keys.every((id) => isStolen(history, id))) return history;
  return { ...history, serial: history.serial + 1, thefts: [...history.thefts, theft] };
}

export function isStolen({ thefts }: History, id: KeyId): boolean {
  return thefts.some(({ keys }) => keys.includes(id));
}

/** Whether the key was dropped by the last rotation that involved it. */
export function isDropped({ rotations }: History, id: KeyId): boolean {
  const last = rotations.findLast(({ from, to }) => from.includes(id) || to.includes(id));
  return last?.ended === true && !(last.back === true ? last.from : last.to).includes(id);
}

/** Returns why a certificate's key must not come back, for any purpose. The new key of a rotation that was undone may. */
export function bannedAs({ rotations, thefts }: History, pem: string): 'stolen' | 'retired' | null {
  const isOwn = (id: KeyId): boolean => id.endsWith(`:${publicKeySha256(pem)}`);
  if (thefts.some(({ keys }) => keys.some(isOwn))) return 'stolen';
  return rotations.some((one) => one.back !== true && !isRenewal(one) && one.from.some(isOwn)) ? 'retired' : null;
}

/** Returns the fingerprints of all keys of this name that rotations have replaced or brought in. */
export function rotatedKeys({ rotations }: History = NO_HISTORY, name: KeyName): readonly string[] {
  const ids = rotations.flatMap((one) => (isRenewal(one) ? [] : [...one.from, ...one.to]));
  return ids.filter((id) => nameOfKey(id) === name).map((id) => id.slice(name.length + 1));
}
