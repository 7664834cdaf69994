import type { View } from '../../facts/types.ts';
import {
  hasOwnKeys,
  isLastState,
  nextPass,
  noteIn,
  recordedEncryption,
  wantedResources,
} from '../../state/encryption.ts';
import type { Later } from '../lib/types.ts';

/** Announces the next pass of the encryption. Which keys a backup needs is known only when etcd runs with its data. */
export function later(view: View): Later | null {
  const state = nextPass(view)?.state ?? recordedEncryption(view);
  const isLast = state === undefined || (isLastState(view.desired, state) && view.desired.cluster.seed === null);
  return isLast ? null : { when: 'this pass of the encryption is complete', hosts: [] };
}

/** Announces a pass that cannot begin in this plan, because etcd does not answer, as with expired certificates. */
export function whenEtcdAnswers(view: View): Later | undefined {
  const { desired } = view;
  if (noteIn(view) !== undefined || desired.controlPlanes.size === 0 || hasOwnKeys(desired)) return undefined;
  const state = recordedEncryption(view);
  const isDue = state === undefined ? wantedResources(desired).length > 0 : !isLastState(desired, state);
  return isDue ? { when: 'etcd answers again', hosts: [] } : undefined;
}
