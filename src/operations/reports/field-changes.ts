import { isDeepStrictEqual } from 'node:util';
import { asWritten } from '../../config/defaults.ts';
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
  /** The field's path. A list entry is written as `[NAME]`: `['spec', 'hosts', '[cp-0]', 'address']`. */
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

export function fieldChanges(before: unknown, after: unknown, path: readonly string[] = []): FieldChange[] {
  if (isDeepStrictEqual(before, after)) return [];
  const isEntry = path.at(-1)?.startsWith('[') === true;
  const [old, now] = [before, after].map((value) =>
    value === undefined && !isEntry ? new Map() : partsOf(path.join('.') === 'spec.vault' ? byRecipient(value) : value),
  );
  if (old === undefined || now === undefined || old.size + now.size === 0)
    return [
      {
        path,
        ...(before === undefined ? {} : { before: withoutSecretFields(before, path) }),
        ...(after === undefined ? {} : { after: withoutSecretFields(after, path) }),
      },
    ];
  const names = new Set([...now.keys(), ...old.keys()]);
  const changes = [...names].flatMap((name) => fieldChanges(old.get(name), now.get(name), [...path, name]));
  // If a whole section was added or removed, its empty values are only defaults, and are hidden. Elsewhere an empty list has a meaning, as in `taints: []`.
  const filled = changes.filter((one) => one.path.at(-1)?.startsWith('[') || !isEmpty(one.before ?? one.after));
  return (before === undefined || after === undefined) && filled.length > 0 ? filled : changes;
}

/** Rewrites `spec.vault` so that each recipient is an entry, and gets its own line. */
function byRecipient(vault: unknown): unknown {
  const { recipients = [], names = {} } = vault as Partial<ClusterConfig['spec']['vault']>;
  return { recipients: [...new Set(recipients)].map((key) => ({ name: key, value: names[key] ?? 'unnamed' })) };
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

/** Returns the fields of a map, or the entries of a list by their names. Returns undefined for a value that is compared as a whole. */
function partsOf(value: unknown): ReadonlyMap<string, unknown> | undefined {
  if (isMap(value)) return new Map(Object.entries(value));
  if (!Array.isArray(value) || !value.every((entry) => isMap(entry) && typeof entry.name === 'string'))
    return undefined;
  const entries = new Map(
    value.map(({ name, ...rest }) => [
      `[${name}]`,
      isDeepStrictEqual(Object.keys(rest), ['value']) ? rest.value : rest,
    ]),
  );
  return entries.size === value.length ? entries : undefined;
}
