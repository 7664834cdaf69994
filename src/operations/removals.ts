import type { ClusterConfig } from '../config/schema.ts';
import type { Finding } from '../model/finding.ts';
import type { Clock } from '../ports/clock.ts';
import type { Vault } from '../ports/vault.ts';
import { rotatedNames } from '../state/history.ts';
import { type Access, keptAccess, keptAccessFinding, nextRemovals } from '../state/removals.ts';
import type { RotatedName } from './rotate.ts';

/** Records who leaves and who returns. Callers do this before they change anybody's access, so that no interruption loses the record. */
export async function recordRemovals(
  { vault, clock }: { vault: Pick<Vault, 'saveRemovals'>; clock: Clock },
  access: Access | null,
): Promise<void> {
  const removals = access && nextRemovals(access, clock.now().toISOString());
  if (removals !== null) await vault.saveRemovals(removals);
}

/** Reads from the vault alone who has access; null unless the vault is open. */
export async function readAccess(
  vault: Pick<Vault, 'read' | 'appliedConfig'>,
  config: ClusterConfig,
): Promise<Access | null> {
  const state = await vault.read();
  return state.is === 'open' ? { vault: { ...state, applied: await vault.appliedConfig() }, config } : null;
}

export interface KeptAccessReport {
  warning: Finding;
  /** The arguments of the rotation that ends the access; empty if only the credentials of backup targets are left. */
  names: readonly RotatedName[];
  hasCredentials: boolean;
}

/** Returns the access that removed people still have; null if there is none. */
export async function readKeptAccess(vault: Vault, config: ClusterConfig): Promise<KeptAccessReport | null> {
  const access = await readAccess(vault, config);
  const kept = access && keptAccess(access);
  return (
    kept && { warning: keptAccessFinding(kept), names: rotatedNames(kept.keys), hasCredentials: kept.hasCredentials }
  );
}
