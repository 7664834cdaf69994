import type { Inventory } from '../ports/vault.ts';
import type { View } from './types.ts';

/** Returns the machines and settings that the last apply recorded, even if the vault cannot be decrypted. Undefined without a record or a readable vault. */
export function inventoryIn({ facts: { vault } }: Pick<View, 'facts'>): Inventory | undefined {
  return vault.is === 'known' && vault.value.is !== 'absent' ? vault.value.inventory : undefined;
}
