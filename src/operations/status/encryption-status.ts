import type { View } from '../../facts/types.ts';
import { type EncryptionPass, encryptionLacks, hasOwnKeys, passOf } from '../../state/keys/encryption.ts';

/** How API servers encrypt objects according to `spec.encryption`. */
export interface EncryptionReport {
  /** The name of the key that encrypts; null while nothing is encrypted. */
  key: string | null;
  resources: readonly string[];
  /** Describes what is still missing in the current pass (`read`, `write` or `drop`) of an encryption change. */
  missing: readonly string[];
  /** Absent when no rotation of the key is in progress. */
  rotation?: { pass: EncryptionPass; begunAt: string };
}

export function encryptionReport(view: View): { encryption?: EncryptionReport } {
  const { desired } = view;
  const state = desired.encryption;
  if (state === undefined || state.reads.length === 0 || hasOwnKeys(desired)) return {};
  const { writes: key, resources, rotation } = state;
  const rotating =
    rotation === undefined ? {} : { rotation: { pass: passOf(desired, state), begunAt: rotation.begunAt } };
  return { encryption: { key, resources, missing: encryptionLacks(view, state), ...rotating } };
}
