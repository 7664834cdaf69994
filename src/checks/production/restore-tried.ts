import { failureText, lastDrill } from '../status/drill.ts';
import { sanitizedLine } from '../text.ts';
import type { ProductionInput, Verdict } from './types.ts';

/** Keys, targets and versions change, so a drill counts for a quarter of a year. */
const VALID_DAYS = 92;
const DAY_MS = 86_400_000;

export function restoreTried({ config, view, now }: ProductionInput): Verdict {
  const drill = lastDrill(view);
  const next = `keelson backup drill${config.spec.backup === undefined ? ' FILE' : ''}`;
  if (drill === undefined) return { is: 'unknown', found: 'the vault, which records drills, cannot be read' };
  if (drill === null) return { is: 'missing', found: 'no backup was restored in a drill', next };
  if (drill.failure !== undefined) return { is: 'missing', found: failureText(drill), next };
  const days = Math.floor((now.getTime() - Date.parse(drill.at)) / DAY_MS);
  if (days > VALID_DAYS) return { is: 'missing', found: `the last drill was ${days} days ago`, next };
  const { at, backup, objects, seconds, notTested } = drill;
  const gaps = notTested === 0 ? '' : `; it could not test ${notTested} ${notTested === 1 ? 'part' : 'parts'}`;
  const found = `the drill of ${at.slice(0, 10)} restored ${sanitizedLine(backup)} and read ${objects} objects in ${Math.ceil(seconds)} s${gaps}`;
  return { is: 'met', found };
}
