import { advise, installKeelson } from '../model/advice.ts';
import { type Finding, finding, type Severity } from '../model/finding.ts';
import { isNewerKeelson, KEELSON_VERSION } from '../model/keelson-version.ts';
import { CHANGED_BY_FILE, type VaultState } from '../ports/vault.ts';

/** Returns a finding if a newer keelson has changed the cluster. `vault` is null if it cannot be read. */
export function newerKeelson(vault: VaultState | null, severity: Severity): readonly Finding[] {
  const changedBy = vault === null || vault.is === 'absent' ? undefined : vault.changedBy;
  if (changedBy === undefined || !isNewerKeelson(changedBy)) return [];
  const message = `keelson ${changedBy} has changed this cluster, so the older keelson ${KEELSON_VERSION} refuses to change it`;
  const advice = advise`${installKeelson(changedBy)}. If an emergency cannot wait for that, write ${KEELSON_VERSION} into the vault’s file ${CHANGED_BY_FILE}. Then read each plan before you confirm it: it may undo the work of the newer version.`;
  return [finding('vault.version', severity, message, advice)];
}
