import type { HostId } from '../model/ids.ts';
import { destroyedHosts, type Inventory, type InventoryHost, recordedHosts } from '../ports/vault.ts';
import { readOptional, realFileSystem } from './files.ts';
import { vaultPaths } from './open.ts';
import { decodeInventory, decodeJoining } from './records.ts';

/** Reads the inventory of the last finished apply, without decrypting the vault; null when there is none. */
export async function readInventory(folder: string): Promise<Inventory | null> {
  const { inventory } = vaultPaths(folder);
  const text = await readOptional(realFileSystem, inventory);
  return text === null ? null : decodeInventory(text, inventory);
}

/** Reads the machines that may still have data or keys of the cluster, without decrypting the vault. */
export async function readMachines(folder: string): Promise<readonly InventoryHost[]> {
  const { joining } = vaultPaths(folder);
  // joining.json is read before inventory.json, the reverse order of writing. Otherwise a machine that is moving into the inventory could be missed in both.
  const text = await readOptional(realFileSystem, joining);
  const inventory = await readInventory(folder);
  return recordedHosts({
    ...(inventory === null ? {} : { inventory }),
    ...(text === null ? {} : { joining: decodeJoining(text, joining) }),
  });
}

/** Reads the machines that were named with `--destroyed`, without decrypting the vault. */
export async function readDestroyed(folder: string): Promise<readonly HostId[]> {
  return destroyedHosts({ joining: await readMachines(folder) });
}
