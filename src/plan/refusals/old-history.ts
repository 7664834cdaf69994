import { inventoryIn } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isStolen } from '../../ports/history.ts';
import { historyOf, historyOn } from '../../state/history.ts';

/** Refuses a copy of the vault that lacks a theft which the machines know. With such a copy, nobody would be told to replace the keys. */
export function oldHistory(view: View): Finding[] {
  const stolenOn = (host: HostId) => historyOn(view, host)?.thefts.flatMap(({ keys }) => keys) ?? [];
  const applied = inventoryIn(view)?.hosts.filter(({ replaced }) => replaced !== true) ?? [];
  const host = applied.find(({ name }) => stolenOn(name).some((id) => !isStolen(historyOf(view), id)))?.name;
  if (host === undefined) return [];
  return [
    refusal(
      'safety.vault-old',
      `${host} knows of stolen keys, and this copy of the vault is from before the theft was recorded`,
      host,
    ),
  ];
}
