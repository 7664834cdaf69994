import { openMachines } from '../../host/machines.ts';
import type { SshTarget } from '../../host/ssh-target.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { machine } from '../../ports/commands/machine.ts';

/** Adds the address of the last apply to each machine that has another one now. */
export async function withOldAddresses(targets: readonly SshTarget[], vaultFolder: string): Promise<SshTarget[]> {
  const { readInventory } = await import('../../vault/inventory.ts');
  // The vault reports an unreadable inventory when it is opened.
  const inventory = await readInventory(vaultFolder).catch(() => null);
  const known = new Map(inventory?.hosts.map((host) => [host.name, host]));
  return targets.map((target) => {
    const old = known.get(target.id);
    const last = old?.ssh?.address ?? old?.address ?? target.address;
    // During a move, the inventory has the new address already.
    const oldAddress = last === target.address && last === old?.address ? (old.movedFrom?.[0] ?? last) : last;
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

export async function bootAtOldLogin(
  logins: Parameters<typeof openMachines>[0],
  host: HostId,
  signal: AbortSignal,
): Promise<string | null> {
  const hosts = logins.hosts.flatMap(({ oldAddress, ...rest }) =>
    rest.id === host && oldAddress !== undefined ? { ...rest, address: oldAddress } : [],
  );
  const machines = await openMachines({ ...logins, hosts });
  try {
    const answer = await runRead(machines.get(host).read, machine([]), signal).catch(() => null);
    return /^bootId=(\S+)/m.exec(answer?.stdout ?? '')?.[1] ?? null;
  } finally {
    await machines.close();
  }
}
