import { encryptionFile } from '../../desired/encryption.ts';
import { replacedAt } from '../../desired/key-rotation.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { EncryptionState } from '../../ports/encryption.ts';
import { type BackupKeys, isStolen, type KeyId, nameOfKey, withTheft } from '../../ports/history.ts';
import { historyOf, keysInUse, namesOf } from '../history.ts';
import { hasOwnKeys, switchedOff } from './encryption.ts';

export function backupKeysOf(view: View): BackupKeys {
  const { desired } = view;
  // The vault's encryption state takes precedence over cluster.yaml, because cluster.yaml may have an edit that has not been applied yet.
  const encryption = encryptionFile(desired.encryption) !== null ? 'vault' : hasOwnKeys(desired) ? 'own' : 'none';
  return { inUse: keysInUse(desired), encryption, history: historyOf(view) };
}

interface Backup {
  createdAt: string;
  keys?: BackupKeys;
}

/**
 * Whether this copy of the vault is outdated. It is outdated if the backup is newer than the copy, and the cluster used keys at the time of the backup that the
 * copy does not know.
 */
export function isAheadOfVault(view: View, { createdAt, keys }: Backup): boolean {
  if (keys === undefined) return false;
  const { serial, rotations } = historyOf(view);
  const known = [...keysInUse(view.desired), ...rotations.flatMap(({ from, to }) => [...from, ...to])];
  // Encryption keys that the vault does not know are ignored, because the backup's etcd data contains its own copy of them.
  if (keys.inUse.every((id) => known.includes(id) || nameOfKey(id) === 'encryption-key')) return false;
  // Timestamps are compared too, because the vault's history does not record rotations by older versions of keelson.
  const times = [
    appliedInventory(view)?.appliedAt ?? createdAt,
    replacedAt(view.desired, 'kubernetes-ca'),
    replacedAt(view.desired, 'front-proxy-ca'),
  ];
  return keys.history.serial === serial ? times.every((time) => time < createdAt) : keys.history.serial > serial;
}

/**
 * Returns the keys that count as stolen after this backup is restored. These are the keys that the backup or the vault records as stolen.
 * A current key counts too if it replaced a stolen key that the cluster still trusted at the time of the backup. After the restore, pods start from the
 * backup's objects, and so trust the stolen key again. A thief could then pose as their API server, and collect tokens signed with the current key.
 */
export function stolenAfter(view: View, { createdAt, keys }: Backup): readonly KeyId[] {
  const history = (keys?.history.thefts ?? []).reduce((all, theft) => withTheft(all, theft), historyOf(view));
  if (history.thefts.length === 0) return [];
  const trusted =
    keys?.inUse.filter((id) => isStolen(history, id)) ??
    history.thefts.flatMap((theft) => (createdAt < theft.at ? theft.keys : []));
  const present = keysInUse(view.desired);
  const stolen = present.filter((id) => isStolen(history, id));
  const again = namesOf(trusted).filter((name) => name !== 'etcd-ca' && !namesOf(stolen).includes(name));
  return [...stolen, ...present.filter((id) => again.includes(nameOfKey(id)))];
}

/** Whether the restore of this backup switches the cluster back from the vault's encryption keys to the user's own. */
export function returnsToOwnKeys({ desired }: View, { keys }: Backup): boolean {
  return keys?.encryption === 'own' && hasOwnKeys(desired) && encryptionFile(desired.encryption) !== null;
}

/**
 * Returns the encryption state that the vault needs before a rebuild from this backup; null if the present one fits. A vault that has never known encryption
 * gets an empty state, because only then does the plan look for keys in the restored etcd.
 */
export function encryptionForRebuild(view: View, backup: Backup): EncryptionState | null {
  const { encryption } = view.desired;
  const lacksState = encryption === undefined && backup.keys?.encryption === 'vault';
  return lacksState || returnsToOwnKeys(view, backup) ? switchedOff(encryption) : null;
}
