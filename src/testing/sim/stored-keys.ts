import { paths } from '../../desired/paths.ts';
import type { HostId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { quorumOf } from '../../model/quorum.ts';
import { Secret } from '../../model/secret.ts';
import type { SimCluster } from './cluster.ts';
import type { VaultStore } from './vault.ts';
import { recordsIn } from './vault-cache.ts';

/** The keys that a majority has had. A later loss of machines is no fault of keelson's. */
const stored = new WeakMap<SimCluster, Set<string>>();

/** Returns all private keys, public keys and certificates in a record of the vault. */
const keysInRecord = rememberedByIdentity((record: object): readonly string[] => {
  if (record instanceof Secret) return [Secret.valueOf(record)];
  return (record instanceof Map ? [...record.values()] : Object.values(record)).flatMap((part: unknown) => {
    if (typeof part === 'string') return part.startsWith('-----BEGIN') ? [part] : [];
    return typeof part === 'object' && part !== null ? keysInRecord(part) : [];
  });
});

function keysIn({ ca, clusterKeys, rotation, keyRotation, encryption }: VaultStore): readonly string[] {
  return [ca, clusterKeys, rotation, keyRotation, encryption].flatMap((record) => (record ? keysInRecord(record) : []));
}

function isOnMajority(sim: SimCluster, key: string): boolean {
  const copyOn = (id: HostId) => sim.versions.get(sim.machines.get(id)?.files.get(paths.vaultCopy)?.content ?? '');
  const has = (id: HostId): boolean => {
    const copy = copyOn(id);
    return copy !== undefined && keysIn(recordsIn(copy)).includes(key);
  };
  return [...sim.machines.keys()].filter(has).some((holder) => {
    // A machine that leaves counts only while it has a copy.
    const keepers = copyOn(holder)?.mark.keepers.filter(({ name }) => sim.lists(name) || copyOn(name)) ?? [];
    return keepers.filter(({ name }) => has(name)).length >= quorumOf(keepers.length);
  });
}

/** Returns the keys of the operator's vault that no majority of the lock's machines has had yet. */
export function unstoredKeys(sim: SimCluster): readonly string[] {
  const safe = stored.get(sim) ?? new Set();
  stored.set(sim, safe);
  const keys = keysIn(sim.vault);
  for (const key of keys) if (!safe.has(key) && isOnMajority(sim, key)) safe.add(key);
  return keys.filter((key) => !safe.has(key));
}

/** Checks a file that a machine gets. */
export function checkKeysStored(sim: SimCluster, host: HostId, path: string, content: string): void {
  // `release` gives no serial to the vault of an older keelson.
  if (sim.vault.version === undefined && sim.vault.inventory !== null) return;
  if (unstoredKeys(sim).some((key) => content.includes(key)))
    sim.violate('keys-stored', `${host} gets a key in ${path} that a majority lacks in its copy of the vault`);
}
