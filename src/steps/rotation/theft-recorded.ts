import { joinWords } from '../../model/text.ts';
import { isStolen, type KeyId } from '../../ports/history.ts';
import { historyOf, namesOf } from '../../state/history.ts';
import { verdictFor } from '../lib/compare.ts';
import { textParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';

/** Records in the vault that keys are stolen, so that this is still known after an interruption, a restore or a recovery. */
export const theftRecorded = defineStep<readonly KeyId[], { keys: string }>({
  kind: 'theft-recorded',
  risk: 'safe',
  parse: (params) => textParams('keys')(params).keys.split(','),
  title: (keys) => `record as stolen: ${joinWords(namesOf(keys))}`,
  reads: () => ['vault'],
  judge: (keys, view) =>
    verdictFor(
      keys.every((id) => isStolen(historyOf(view), id))
        ? []
        : [{ summary: 'keelson status fails until these keys are replaced' }],
    ),
  apply: (keys, { vault, clock }) => vault.recordTheft({ at: clock.now().toISOString(), keys }),
});
