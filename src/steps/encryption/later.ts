import type { View } from '../../facts/types.ts';
import { isLastState, nextPass, recordedEncryption } from '../../state/encryption.ts';
import type { Later } from '../lib/types.ts';

/** Announces the next pass of the encryption. Which keys a backup needs is known only when etcd runs with its data. */
export function later(view: View): Later | null {
  const state = nextPass(view)?.state ?? recordedEncryption(view);
  const isLast = state === undefined || (isLastState(view.desired, state) && view.desired.cluster.seed === null);
  return isLast ? null : { when: 'this pass of the encryption is complete', hosts: [] };
}
