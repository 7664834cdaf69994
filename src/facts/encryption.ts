import { isMap, parseJson } from '../model/fields.ts';

/** A marker in etcd that records how its objects are encrypted. A restore brings back the backup's marker. */
export interface EncryptionNote {
  /** The serial number and the wanted key from the vault's encryption state, at the time when this marker was written. */
  serial: number;
  wanted: string | null;
  /** The keys with which objects may be encrypted, by name. Each is encrypted in the same way as the vault. */
  keys: Readonly<Record<string, string>>;
  /** A digest that changes when the vault's encryption state or its recipients change. */
  digest: string;
  /** Identifies the encryption setting with which all objects were last verified to be stored. */
  proved: string | null;
  /** The members whose database may still contain old copies of objects from before that verification. */
  uncleared: readonly string[];
}

/** Parses the encryption marker. Returns null when the text is not a valid marker. */
export function parseNote(text: string | null): EncryptionNote | null {
  const note = parseJson(text ?? '');
  const isNote = isMap(note) && typeof note.serial === 'number' && isMap(note.keys) && Array.isArray(note.uncleared);
  return isNote ? (note as unknown as EncryptionNote) : null;
}
