import { isMap, parseJson } from '../model/fields.ts';

/** A marker in etcd that records how the Kubernetes objects are encrypted at rest. A restore brings back the backup's marker. */
export interface EncryptionNote {
  /**
   * `serial` counts the changes to the EncryptionConfiguration, and `wanted` names the target encryption key. Both are copied from the vault's
   * `EncryptionState` when this marker is written.
   */
  serial: number;
  wanted: string | null;
  /** The encryption keys that objects in etcd may use, by name. Each key is itself encrypted, in the same way as the vault. */
  keys: Readonly<Record<string, string>>;
  /** A digest of the vault's `EncryptionState` and of its age recipients. When either changes, keelson rewrites this marker. */
  digest: string;
  /** Identifies the encryption at rest (see `proofOf`) that all objects in etcd had when keelson last verified them. */
  proved: string | null;
  /**
   * The etcd members that still have to be compacted and defragmented. keelson has rewritten all objects with the encryption in `proved`, but these members'
   * databases may still contain the old copies.
   */
  uncleared: readonly string[];
}

/** Parses keelson's record in etcd of how objects are encrypted at rest. Returns null when the text is not a valid record. */
export function parseNote(text: string | null): EncryptionNote | null {
  const note = parseJson(text ?? '');
  const isNote = isMap(note) && typeof note.serial === 'number' && isMap(note.keys) && Array.isArray(note.uncleared);
  return isNote ? (note as unknown as EncryptionNote) : null;
}
