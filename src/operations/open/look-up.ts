import { lookup } from 'node:dns/promises';
import type { HostsFile } from '../../config/hosts-file.ts';
import { isMachineName, type NamedMachine } from '../../config/machine-names.ts';
import { machinesIn, type ParsedConfig, parseConfig } from '../../config/parse.ts';
import type { ConfigProblem } from '../../config/yaml/problem.ts';

/** Returns the addresses that a cluster's machines had at the last apply, by machine name. */
export type LastAddresses = (cluster: string) => Promise<ReadonlyMap<string, string>>;

interface Found extends NamedMachine {
  /** The addresses to which the DNS name resolves. */
  readonly addresses: readonly string[];
}

/**
 * Parses cluster.yaml, in which machine addresses may be DNS names. This computer resolves the names, and all other code uses the resulting addresses. If a
 * name cannot be resolved, the machine's last address is used, so that a DNS outage does not block access to the machines.
 */
export async function parseWithNames(
  text: string,
  file: string,
  last: LastAddresses,
  anyVersion = false,
  hosts?: HostsFile,
): Promise<ParsedConfig> {
  const parsed = parseConfig(text, file, new Map(), anyVersion, hosts);
  if (parsed.ok || !parsed.problems.some(({ code, path }) => code === 'config.address' && OF_HOST.test(path)))
    return parsed;
  const { cluster, machines } = machinesIn(text, hosts);
  const found = await Promise.all(
    machines.map(async (machine): Promise<Found> => {
      const addresses = isMachineName(machine.address) ? await addressesOf(machine.address) : [];
      return { ...machine, addresses };
    }),
  );
  const named = found.filter(({ address }) => isMachineName(address));
  const before = named.some(({ addresses }) => addresses.length === 0) ? await last(cluster) : new Map();
  const known = new Map<string, string>();
  for (const { name, address, addresses } of named) {
    const one = addresses.length === 0 ? before.get(name) : addresses[0];
    if (one !== undefined && addresses.length < 2) known.set(address, one);
  }
  const again = known.size === 0 ? parsed : parseConfig(text, file, known, anyVersion, hosts);
  return again.ok ? again : { ok: false, problems: again.problems.map((problem) => explained(problem, found, known)) };
}

/** If a problem concerns a machine's address, adds the DNS name in the file and the addresses to which it resolves. */
function explained(problem: ConfigProblem, found: readonly Found[], known: ReadonlyMap<string, string>): ConfigProblem {
  const machine = found[Number(OF_HOST.exec(problem.path)?.[1])];
  if (machine === undefined || !isMachineName(machine.address)) return problem;
  const { address: name, addresses } = machine;
  const address = known.get(name);
  if (address !== undefined)
    return { ...problem, message: problem.message.replace(`"${address}"`, `"${name}" (${address})`) };
  return {
    ...problem,
    message:
      addresses.length === 0
        ? `"${name}" has no address here`
        : `"${name}" has several addresses here, ${addresses.join(' and ')}`,
    action: 'write an IP address, or a name that leads to one',
  };
}

/** Replaces the DNS name of each machine with its IP address. A name is kept if it does not resolve to exactly one address. */
export function lookedUp<T extends { address: string }>(hosts: readonly T[]): Promise<T[]> {
  return Promise.all(
    hosts.map(async (host) => {
      const [address, ...others] = isMachineName(host.address) ? await addressesOf(host.address) : [];
      return address === undefined || others.length > 0 ? host : { ...host, address };
    }),
  );
}

const OF_HOST = /^spec\.hosts\[(\d+)\]\.address$/;

/** Returns the IPv4 addresses of a name, or else its IPv6 addresses. */
async function addressesOf(name: string): Promise<readonly string[]> {
  const found = await lookup(name, { all: true }).catch(() => []);
  const of = (family: number): string[] => [
    ...new Set(found.filter((one) => one.family === family).map(({ address }) => address)),
  ];
  return of(4).length > 0 ? of(4) : of(6);
}
