import { isMap, parseJson } from '../model/fields.ts';

/** A marker in etcd that records how the Kubernetes objects are encrypted at rest. A restore brings back the backup's marker. */
export interface EncryptionNote {
  /** `serial` and `wanted` are copied from the vault's `EncryptionState` when this marker is written to etcd. */
  serial: number;
  wanted: string | null;
  /** The encryption keys that objects in etcd may use, by name. Each key is itself encrypted, in the same way as the vault. */
  keys: Readonly<Record<string, string>>;
  /** A digest that changes when the vault's encryption state or its recipients change. */
  digest: string;
  /** Identifies the encryption at rest (see `proofOf`) that all objects in etcd had when keelson last verified them. */
  proved: string | null;
  /** The etcd members whose database may still contain old copies of objects, from before keelson rewrote the objects with the encryption in `proved`. */
  uncleared: readonly string[];
}

/** Parses the encryption marker. Returns null when the text is not a valid marker. */
export function parseNote(text: string | null): EncryptionNote | null {
  const note = parseJson(text ?? '');
  const isNote = isMap(note) && typeof note.serial === 'number' && isMap(note.keys) && Array.isArray(note.uncleared);
  return isNote ? (note as unknown as EncryptionNote) : null;
}
