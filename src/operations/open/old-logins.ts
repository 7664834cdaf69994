import type { SshTarget } from '../../host/ssh-target.ts';
import type { HostId } from '../../model/ids.ts';

/** Adds the address of the last apply to each machine that has another one now. */
export async function withOldAddresses(targets: readonly SshTarget[], vaultFolder: string): Promise<SshTarget[]> {
  const { readInventory } = await import('../../vault/inventory.ts');
  // The vault reports an unreadable inventory when it is opened.
  const inventory = await readInventory(vaultFolder).catch(() => null);
  const known = new Map(inventory?.hosts.map((host) => [host.name, host]));
  return targets.map((target) => {
    const old = known.get(target.id);
    const oldAddress = old?.ssh?.address ?? old?.address ?? target.address;
    return oldAddress === target.address || old?.replaced === true ? target : { ...target, oldAddress };
  });
}

/** Returns the machines whose old address still shows their host key. Logs in nowhere. */
export async function atOldLogins(
  targets: readonly SshTarget[],
  knownHostsFile: string,
  signal: AbortSignal,
): Promise<readonly HostId[]> {
  const { scanHostKeys } = await import('../../host/host-keys.ts');
  const hosts = targets.flatMap(({ oldAddress, ...rest }) =>
    oldAddress === undefined ? [] : { ...rest, address: oldAddress },
  );
  const scanned = await scanHostKeys({ hosts, knownHostsFile }, signal);
  // A key that only the user's own known_hosts has counts too.
  return scanned.flatMap(({ host, result }) =>
    host !== null && result.is === 'seen' && result.recorded !== 'changed' ? host : [],
  );
}
