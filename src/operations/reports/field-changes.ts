import { asWritten } from '../../config/defaults.ts';
import { type Difference, differences, inDetail, isElement } from '../../config/differences.ts';
import { configDigest } from '../../config/digest.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { isMap } from '../../model/fields.ts';
import { withoutSecretFields } from '../../model/redact.ts';
import type { Vault } from '../../ports/vault.ts';

/** A field of cluster.yaml that has changed since the last apply. Secrets in its values are masked. */
export interface FieldChange {
  /** The field's path. A list entry is written as `[NAME]`: `['spec', 'hosts', '[cp-0]', 'address']`. `[]` stands for one element of a list without names. */
  path: readonly string[];
  /** Absent if the field is new. */
  before?: unknown;
  /** Absent if the field was removed. */
  after?: unknown;
}

/** Returns the changes since the last apply. Returns undefined if the vault does not have the configuration of that apply. */
export async function changesSinceApply(view: View, vault: Vault): Promise<readonly FieldChange[] | undefined> {
  const { configDigest: digest, appliedAt } = appliedInventory(view) ?? {};
  // If `appliedAt` equals `adoptedAt`, the inventory was written by `keelson adopt`. No apply has finished since then, so there is nothing to compare with.
  if (digest === undefined || appliedAt === view.desired.cluster.adoptedAt) return undefined;
  if (digest === configDigest(view.desired.config)) return [];
  const applied = await vault.appliedConfig();
  // The stored configuration may be missing or outdated, because earlier versions of keelson write only the inventory to the vault.
  if (applied === null || digestOf(applied) !== digest) return undefined;
  const changes = fieldChanges(applied, JSON.parse(JSON.stringify(asWritten(view.desired.config))) as ClusterConfig);
  // The default repository changes with the Kubernetes version, but only packages come from it.
  if (view.desired.config.spec.software.source === 'packages') return changes;
  return changes.filter(({ path }) => !path.join('.').startsWith('spec.software.repository'));
}

export function fieldChanges(before: unknown, after: unknown): FieldChange[] {
  return differences(byRecipient(before), byRecipient(after))
    .flatMap((one) => inDetail(one))
    .map(masked);
}

/** Rewrites `spec.vault` so that each recipient is an entry, whose line has the name. */
function byRecipient(config: unknown): unknown {
  if (!isMap(config) || !isMap(config.spec) || config.spec.vault === undefined) return config;
  const { recipients = [], names = {} } = config.spec.vault as Partial<ClusterConfig['spec']['vault']>;
  const vault = { recipients: [...new Set(recipients)].map((key) => ({ name: key, value: names[key] ?? 'unnamed' })) };
  return { ...config, spec: { ...config.spec, vault } };
}

export function masked({ path, before, after }: Difference): FieldChange {
  const field = path.filter((part) => !isElement(part));
  return {
    path: path.map((part) => (isElement(part) ? '[]' : part)),
    ...(before === undefined ? {} : { before: withoutSecretFields(before, field) }),
    ...(after === undefined ? {} : { after: withoutSecretFields(after, field) }),
  };
}
