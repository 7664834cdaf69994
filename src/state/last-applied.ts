import { withDefaults } from '../config/defaults.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { appliedInventory } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { rememberedByIdentity } from '../model/memoize.ts';
import { withoutSecretFields } from '../model/redact.ts';
import type { AppliedSettings, InventorySettings } from '../ports/vault.ts';
import { at, type FieldPath, sameValue } from '../render/fields.ts';
import { merge } from '../render/merge.ts';

/** The vault's records of settings are not encrypted, so secrets are masked in them. Records of earlier versions are masked when they are read. */
const masked = rememberedByIdentity<object, object>(withoutSecretFields) as <T extends object>(record: T) => T;

/** Returns the settings that an interrupted apply may have written to nodes since the inventory was last saved; null when there are none. */
export function appliedSince({ facts }: View): AppliedSettings | null {
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : null;
  return vault?.told === undefined ? null : masked(vault.told);
}

/** Returns the node settings of the last finished apply; null when they were not recorded. */
export function lastApplied({ facts }: View): InventorySettings | null {
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : null;
  return vault?.inventory?.settings === undefined ? null : masked(vault.inventory.settings);
}

/**
 * Returns the configuration of the last finished apply, with the cluster's defaults: the vault stores it without them. Returns undefined if cluster.yaml has
 * not changed since, or if the vault lacks it.
 */
export const appliedConfig = rememberedByIdentity(({ desired, facts: { vault } }: View): ClusterConfig | undefined => {
  const stored = vault.is === 'known' && vault.value.is === 'open' ? vault.value.applied : undefined;
  const { defaults } = desired.config;
  if (stored === undefined || defaults === undefined) return stored as ClusterConfig | undefined;
  return withDefaults(stored as ClusterConfig, defaults.edition, { kept: defaults.kept });
});

/** Returns all settings that nodes may have from an earlier cluster.yaml, whether its apply finished or not. */
export function possiblyApplied(view: View): AppliedSettings {
  const [before, since] = [lastApplied(view), appliedSince(view)];
  return {
    kubelet: merge(before?.kubelet ?? {}, since?.kubelet ?? {}),
    kubeProxy: merge(before?.kubeProxy ?? {}, since?.kubeProxy ?? {}),
  };
}

/**
 * Whether the last finished apply set the field at `path` to `value`. Also true when that apply's settings were not recorded.
 * Callers use this when a node's configuration lacks the field. If the value was applied, the field is missing only because kubeadm has omitted it.
 */
export function wasApplied(view: View, of: 'kubelet' | 'kubeProxy', path: FieldPath, value: unknown): boolean {
  const before = lastApplied(view);
  return before === null || sameValue(at(before[of], path), withoutSecretFields(value, path));
}

/**
 * Whether the machine was part of the last finished apply. False for a new machine that replaces an old one with the same name. True if the vault has no
 * inventory of machines.
 */
export function isKnown(view: View, host: HostId): boolean {
  const known = appliedLast(view);
  return known === null || known.includes(host);
}

/** Returns the machines of the last finished apply, in the order of its cluster.yaml; null without an inventory. */
export function appliedLast(view: View): readonly HostId[] | null {
  return (
    appliedInventory(view)
      ?.hosts.filter(({ replaced }) => replaced !== true)
      .map(({ name }) => name) ?? null
  );
}
