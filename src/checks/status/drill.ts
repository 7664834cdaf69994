import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { moment } from '../../model/text.ts';
import type { DrillRecord, RehearsalRecord } from '../../ports/drill.ts';
import { sanitizedLine } from '../text.ts';
import type { StatusInput } from './types.ts';

/** Returns the vault's record of the last drill: null if there is none, and undefined if the vault cannot be read. */
export function lastDrill({ facts: { vault } }: View): DrillRecord | null | undefined {
  return vault.is === 'known' && vault.value.is === 'open' ? (vault.value.drill ?? null) : undefined;
}

export function lastRehearsal({ facts: { vault } }: View): RehearsalRecord | undefined {
  return vault.is === 'known' && vault.value.is === 'open' ? vault.value.rehearsal : undefined;
}

export function failureText({ at, backup, failure }: DrillRecord): string {
  return sanitizedLine(`the drill of ${backup} failed at ${moment(at)}: ${failure}`);
}

/** Warns of a failed drill until another one passes. */
export function failedDrill({ view }: Pick<StatusInput, 'view'>): readonly Finding[] {
  const drill = lastDrill(view);
  return drill?.failure === undefined ? [] : [finding('backup.drill-failed', 'warning', failureText(drill))];
}

/** Warns of a record that may hide a failed drill or rehearsal. */
export function unreadReports({ view: { facts } }: Pick<StatusInput, 'view'>): readonly Finding[] {
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : null;
  const action =
    'Delete the file. Then repeat keelson backup drill for drill.json, or keelson prepare for rehearsal.json.';
  return (vault?.unreadReports ?? []).map(({ code, message }) =>
    finding(code, 'warning', sanitizedLine(`keelson cannot tell whether a test of a backup has failed: ${message}`), {
      action,
    }),
  );
}
