import type { Inventory } from '../ports/vault.ts';
import type { View } from './types.ts';

/**
 * Returns the machines and settings that the last apply recorded in the vault. This record is not encrypted, so no key is needed. Returns undefined if there is
 * no record, or if the vault's files cannot be read.
 */
export function appliedInventory({ facts: { vault } }: Pick<View, 'facts'>): Inventory | undefined {
  return vault.is === 'known' && vault.value.is !== 'absent' ? vault.value.inventory : undefined;
}
