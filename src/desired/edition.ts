import { FIRST_EDITION, NEWEST_EDITION, withDefaults } from '../config/defaults.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { VaultState } from '../ports/vault.ts';

/**
 * Returns the configuration with the defaults with which the cluster began. Without a vault that opens, the cluster is taken for one of `otherwise` until its
 * machines are read. An older cluster that encrypts its Secrets keeps doing so, so that a deleted line decrypts nothing.
 */
export function withDefaultsOf(
  config: ClusterConfig,
  vault: VaultState | null,
  otherwise = NEWEST_EDITION,
): ClusterConfig {
  if (vault?.is !== 'open') return withDefaults(config, otherwise);
  const { wanted = null, resources = [] } = vault.encryption ?? {};
  const kept = wanted !== null && resources.includes('secrets') ? (['encryption'] as const) : [];
  return withDefaults(config, vault.identity.defaults ?? FIRST_EDITION, { kept });
}
