import type { Vault, VaultState } from '../ports/vault.ts';
import { newerKeelson } from '../state/newer-keelson.ts';
import type { Intent, PlanResult } from './types.ts';

// An older keelson would take the work of a newer one for drift, and undo it. Every run plans again under the lock, so refusing the plan stops every change.

/** Refuses a plan that would change a cluster after a newer keelson has. A plan without steps gets only a warning. */
export function unlessOlder(result: PlanResult, vault: VaultState | null, kind: Intent['kind']): PlanResult {
  const isIdle = result.ok && result.plan.steps.length === 0;
  const found = changesCluster(kind) ? newerKeelson(vault, isIdle ? 'warning' : 'error') : [];
  if (found.length === 0) return result;
  if (isIdle) return { ...result, warnings: [...found, ...result.warnings] };
  if (!result.ok) return { ...result, refusals: [...found, ...result.refusals] };
  return { ok: false, refusals: found, warnings: result.warnings, wanted: result.plan.steps };
}

/** Records this keelson in the vault. A run calls this before its first step, because an interrupted run has changed the cluster too. */
export async function recordKeelson(vault: Pick<Vault, 'recordChange'>, { kind }: Intent): Promise<void> {
  if (changesCluster(kind)) await vault.recordChange();
}

function changesCluster(kind: Intent['kind']): boolean {
  return kind !== 'back-up';
}
