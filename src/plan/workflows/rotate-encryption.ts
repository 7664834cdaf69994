import type { View } from '../../facts/types.ts';
import { isStolen } from '../../ports/history.ts';
import { historyOf } from '../../state/history.ts';
import type { Stage } from '../stage.ts';
import type { IntentOf } from '../types.ts';
import { applyCandidates } from './apply/index.ts';
import { atNextPass } from './apply/tasks/encryption.ts';

/**
 * Lists the steps for the next pass (`read`, `write` or `drop`) of a rotation of the encryption key. `apply` runs the same passes when the encryption settings
 * change. A rotation differs only in that it creates a new key.
 */
export function encryptionStages(present: View, { stolen }: IntentOf<'rotate'>): readonly Stage[] {
  const running = present.desired.encryption?.rotation;
  // After a theft, a new rotation may begin although one is in progress, because the thief may have that rotation's new key, too.
  const begins =
    running === undefined ||
    (stolen === true &&
      (running.stolen !== true ||
        isStolen(historyOf(present), `encryption-key:${present.desired.encryption?.wanted}`)));
  const view = atNextPass(present, begins ? { begunAt: 'now', ...(stolen === true ? { stolen } : {}) } : undefined);
  return [{ view, candidates: applyCandidates(view) }];
}
