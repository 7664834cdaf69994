import { FIRST_EDITION, NEWEST_EDITION } from '../config/defaults.ts';
import type { VaultState } from '../ports/vault.ts';

/** Returns the edition of the defaults with which a cluster began. Without a vault that opens, the cluster is taken for a new one until its machines are read. */
export function editionOf(vault: VaultState | null): number {
  return vault?.is === 'open' ? (vault.identity.defaults ?? FIRST_EDITION) : NEWEST_EDITION;
}
