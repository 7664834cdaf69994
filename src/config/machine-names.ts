const DNS_NAME =
  /^(?=.{1,253}$)(?!.*(?:^|\.)[\d.]+$)[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)*\.?$/i;

export interface NamedMachine {
  readonly name: string;
  /** The machine's IP address or DNS name. */
  readonly address: string;
}

/** Returns the machines and the cluster's name from a parsed cluster.yaml. The file does not have to be valid. */
export function machinesOf(value: unknown): { cluster: string; machines: readonly NamedMachine[] } {
  const { metadata } = isObject(value) ? value : {};
  const machines = hostsIn(value).map(({ name, address }) => ({
    name: String(name),
    // A missing address becomes an empty string, for which no DNS lookup is made.
    address: typeof address === 'string' ? address : '',
  }));
  return { cluster: isObject(metadata) ? String(metadata.name) : '', machines };
}

export function isMachineName(address: string): boolean {
  return DNS_NAME.test(address);
}

/** Replaces the DNS names of hosts with their IP addresses from `addresses`. `value` is the whole parsed file, and is changed in place. */
export function withAddresses(value: unknown, addresses: ReadonlyMap<string, string>): unknown {
  if (addresses.size === 0) return value;
  for (const host of hostsIn(value)) host.address = addresses.get(String(host.address)) ?? host.address;
  return value;
}

function hostsIn(value: unknown): readonly { name?: unknown; address?: unknown }[] {
  const { spec } = isObject(value) ? value : {};
  const { hosts } = isObject(spec) ? spec : {};
  return Array.isArray(hosts) ? hosts.map((host) => (isObject(host) ? host : {})) : [];
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
