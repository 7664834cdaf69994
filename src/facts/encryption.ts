import { isMap, parseJson } from '../model/fields.ts';

/** A marker in etcd that records how its objects are encrypted. A restore brings back the backup's marker. */
export interface EncryptionNote {
  /** The serial and the wanted key of the vault's state that wrote the note. */
  serial: number;
  wanted: string | null;
  /** The keys with which objects may be encrypted, by name. Each is sealed like the vault. */
  keys: Readonly<Record<string, string>>;
  /** Changes with the vault's state and with its recipients. */
  digest: string;
  /** Names the way of writing that every object was last seen to have. */
  proved: string | null;
  /** The members whose database may still hold objects as they were before that proof. */
  uncleared: readonly string[];
}

/** Returns null when the text is no note. */
export function parseNote(text: string | null): EncryptionNote | null {
  const note = parseJson(text ?? '');
  const isNote = isMap(note) && typeof note.serial === 'number' && isMap(note.keys) && Array.isArray(note.uncleared);
  return isNote ? (note as unknown as EncryptionNote) : null;
}
