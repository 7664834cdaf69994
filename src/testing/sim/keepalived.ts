import type { HostId } from '../../model/ids.ts';
import { keepalivedPeers } from '../../render/keepalived.ts';
import type { SimCluster } from './cluster.ts';
import type { SimMachine } from './machine.ts';
import { outlineOf } from './outline.ts';
import { KEEPALIVED_CONFIG } from './systemd.ts';

/**
 * Finds pairs of machines that would both hold the virtual IP, because their keepalived processes ignore each other's adverts. Uses the configuration that each
 * process has loaded. keepalived's health check is not simulated; the tests on real machines cover it.
 */
export function separateHolders(sim: SimCluster): string[] {
  const groups: { machine: SimMachine; peers: readonly string[] }[] = [];
  for (const machine of sim.machines.values()) {
    const config = runningConfig(sim, machine);
    if (config !== undefined) groups.push({ machine, peers: keepalivedPeers(config) });
  }
  return groups.flatMap(({ machine, peers }, n) =>
    groups
      .slice(n + 1)
      .filter((other) => !hear(machine, peers, other.machine, other.peers))
      .map((other) => `${machine.id} and ${other.machine.id} both hold the virtual IP: they do not hear each other`),
  );
}

/** Returns the virtual IPs that the machine holds: it is the first one whose keepalived service runs with such an address. Static pods are not simulated. */
export function virtualIpsOf(sim: SimCluster, machine: SimMachine): readonly string[] {
  const addressesOf = (one: SimMachine): readonly string[] =>
    [...(runningConfig(sim, one) ?? '').matchAll(/virtual_ipaddress(?:_excluded)? \{([^}]*)\}/g)].flatMap(
      ([, lines = '']) => lines.match(/(?<=^\s*)[\da-f.:]+/gm) ?? [],
    );
  const all = [...sim.machines.values()];
  return addressesOf(machine).filter((own) => all.find((one) => addressesOf(one).includes(own)) === machine);
}

/** Returns the configuration that the machine's keepalived has loaded, if it takes part in VRRP. */
function runningConfig(sim: SimCluster, machine: SimMachine): string | undefined {
  if (countsAsDead(sim, machine.id) || outlineOf(machine).isPlain) return undefined;
  const unit = machine.units.get('keepalived.service');
  const config = machine.up && unit?.state === 'active' ? unit.readAtStart.get(KEEPALIVED_CONFIG) : undefined;
  // keepalived cannot open its socket on an address that the machine no longer has.
  return (/unicast_src_ip (\S+)/.exec(config ?? '')?.[1] ?? machine.address) === machine.address ? config : undefined;
}

/** keelson takes a leaving machine for dead if nobody reaches it, or if it has no power. The guide says to wipe it before it returns, so its keepalived does not count from then on. */
function countsAsDead(sim: SimCluster, id: HostId): boolean {
  if (sim.lists(id)) sim.takenForDead.delete(id);
  else if (sim.links.isIsolated(id) || (sim.machines.get(id)?.up === false && !sim.knows(id))) sim.takenForDead.add(id);
  return sim.takenForDead.has(id);
}

/**
 * Whether two machines receive each other's VRRP adverts. A machine with unicast peers accepts adverts only from these peers. Machines without peers use
 * multicast.
 */
function hear(a: SimMachine, ofA: readonly string[], b: SimMachine, ofB: readonly string[]): boolean {
  if (ofA.length === 0 || ofB.length === 0) return ofA.length === ofB.length;
  return ofA.includes(b.address) && ofB.includes(a.address);
}
