import type { ClusterConfig } from '../../config/schema.ts';
import { readKnownHosts, recordHostKeys } from '../../host/known-hosts.ts';
import { advise, run } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Inventory, type InventoryHost, sealedError, type Vault } from '../../ports/vault.ts';
import { type Located, locate, type OpenOptions } from '../open/context.ts';

/**
 * Returns those of `names` that the vault's inventory lists as machines of the cluster. Only these have to be recorded as replaced. For any other name, it is
 * enough to save the new SSH host key. Rejects if a machine cannot be replaced. Records nothing.
 */
export async function replaceable(options: OpenOptions, names: readonly string[]): Promise<readonly string[]> {
  if (names.length === 0) return [];
  const { vault } = await opened((await import('../vault/with-vault.ts')).locateNewest(options));
  const inventory = await inventoryOf(vault);
  const known = names.filter((name) => inventory?.hosts.some((host) => host.name === name));
  if (known.length > 0) await mayGo(vault, known);
  return known;
}

/** Removes the SSH host keys of all machines in cluster.yaml from the vault. This is for a user who has replaced every machine with a new one. */
export async function forgetMachines(options: OpenOptions): Promise<void> {
  const { config, vault } = await opened(locate(options));
  await vault.forgetHostKeys(config.spec.hosts.map(({ address }) => address));
}

/**
 * Calls {@link forgetMachines}, and then `trust`. If `trust` fails before it has recorded a host key, the old keys are put back, so that the next command
 * also notices that the machines are new.
 */
export async function withMachinesForgotten<T>(options: OpenOptions, trust: () => Promise<T>): Promise<T> {
  const { knownHostsFile } = await locate(options);
  const before = await readKnownHosts(knownHostsFile);
  await forgetMachines(options);
  const left = await readKnownHosts(knownHostsFile);
  try {
    return await trust();
  } catch (error) {
    const kept = new Set(left.split('\n'));
    const removed = before.split('\n').filter((line) => !kept.has(line));
    if (removed.length > 0 && (await readKnownHosts(knownHostsFile)) === left)
      await recordHostKeys(knownHostsFile, removed);
    throw error;
  }
}

/** Records in the vault that the machines with these names are permanently lost, and that other machines replace them. */
export async function recordReplacements(options: OpenOptions, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  await change(options, (vault) => recordReplaced(vault, names));
}

/** Does the work of `recordReplacements` in an open vault. Rejects if a machine cannot be replaced. */
export async function recordReplaced(vault: Vault, names: readonly string[]): Promise<void> {
  await mayGo(vault, names);
  await record(vault, names, true);
}

/**
 * Undoes `recordReplacements` for these machines, so that they no longer count as lost and replaced. Called when the user has trusted their current host keys.
 * Returns the names of the machines whose record has changed.
 */
export async function keepMachines(options: OpenOptions, names: readonly string[]): Promise<readonly string[]> {
  const [{ vaultFolder }, { readInventory }] = await Promise.all([locate(options), import('../../vault/inventory.ts')]);
  const { hosts = [] } = (await readInventory(vaultFolder)) ?? {};
  const kept = hosts.filter(({ name, replaced }) => replaced === true && names.includes(name)).map(({ name }) => name);
  if (kept.length === 0) return kept;
  await change(options, (vault) => record(vault, kept, false));
  return kept;
}

async function record(vault: Vault, names: readonly string[], replaced: boolean): Promise<void> {
  const inventory = await inventoryOf(vault);
  if (inventory === undefined) return;
  const hosts = inventory.hosts.map((host): InventoryHost => {
    if (!names.includes(host.name)) return host;
    const { replaced: _, ...rest } = host;
    return replaced ? { ...rest, replaced } : rest;
  });
  await vault.saveInventory({ ...inventory, hosts });
}

async function change(options: OpenOptions, write: (vault: Vault) => Promise<void>): Promise<void> {
  const { changeVault } = await import('../vault/with-vault.ts');
  await changeVault(options, 'hosts trust', async (located) => write((await opened(located)).vault));
}

async function opened(locating: Located | Promise<Located>): Promise<{ config: ClusterConfig; vault: Vault }> {
  const [located, { openVault }] = await Promise.all([locating, import('../open/ports.ts')]);
  return { config: located.config, vault: openVault(located) };
}

async function inventoryOf(vault: Vault): Promise<Inventory | undefined> {
  const state = await vault.read();
  if (state.is === 'sealed') throw sealedError(state);
  return state.is === 'open' ? state.inventory : undefined;
}

const AFTER_TOTAL_LOSS = advise`If all control planes are permanently lost, ${run('hosts', 'trust', '--replace-all')}, and then ${run('restore', 'FILE')}.`;

async function mayGo(vault: Vault, names: readonly string[]): Promise<void> {
  const state = await vault.read();
  if (state.is !== 'open' || state.inventory === undefined) return;
  // A machine whose join was interrupted may have the data already.
  const { inventory, joining = [] } = state;
  const stay = [...inventory.hosts, ...joining].filter(
    ({ name, replaced }) => replaced !== true && !names.includes(name),
  );
  const last = inventory.hosts.find(({ name, roles }) => names.includes(name) && roles.includes('control-plane'));
  // An external etcd keeps the cluster's data, and `apply` creates a control plane for it.
  if (last !== undefined && !stay.some(({ roles }) => roles.includes('control-plane') || roles.includes('etcd')))
    throw new KeelsonError(
      'leave.last-control-plane',
      `--replace ${last.name}: it is the last control plane, so its replacement would have no cluster to join`,
      AFTER_TOTAL_LOSS,
    );
  const member = inventory.hosts.find(({ name, roles }) => names.includes(name) && roles.includes('etcd'));
  if (member !== undefined && !stay.some(({ roles }) => roles.includes('etcd')))
    throw new KeelsonError(
      'safety.all-data-gone',
      `--replace ${member.name}: this would leave no etcd member that has the data`,
      {
        action:
          'First check whether your cluster.yaml and vault are out of date: etcd may have moved to other machines. Keep at least one etcd member that has the data. If the data of all members is permanently lost, restore a backup with keelson restore FILE.',
      },
    );
}
