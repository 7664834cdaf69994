import { isIP } from 'node:net';
import { unusableAddress } from '../config/fields/address.ts';
import { machineName } from '../config/fields/grammar.ts';
import { defaults, type Role } from '../config/schema.ts';
import type { HostAnswer } from '../config/template.ts';
import { configuredLogins } from '../host/usual-logins.ts';
import { KeelsonError } from '../model/errors.ts';
import type { TypedLogin } from '../model/login.ts';
import { lookedUp } from './open/look-up.ts';

// Completes the machines that a person has given to `keelson init`, from ssh_config and DNS. Connects to none of them.

export interface TypedMachine extends TypedLogin {
  role: Role;
  name?: string;
  /** The DNS name or alias that the user has typed, once `address` is what it leads to. */
  typedAs?: string;
  /** The name under which the user's ssh_config has an entry. keelson logs in by it, so that the entry's keys and jump hosts apply. */
  alias?: string;
}

export interface NamedMachine extends TypedMachine, HostAnswer {
  name: string;
  /** Whether keelson has chosen the name. */
  isNameChosen: boolean;
}

/** Adds what the user's ssh_config says about each machine. A typed user or port wins, and so does `user`, the value of `--user`. */
export async function withLogins(machines: readonly TypedMachine[], user: string | undefined): Promise<TypedMachine[]> {
  const asked = machines.filter(isLookedUp);
  const logins = await configuredLogins(asked.map(({ address }) => address));
  return machines.map((machine) => {
    const login = logins[asked.indexOf(machine)];
    if (login === undefined) return machine;
    const { address } = machine;
    const isName = isIP(address) === 0;
    return {
      ...(user === undefined && login.user !== undefined && { user: login.user }),
      ...(login.port !== defaults.sshPort && { port: login.port }),
      ...machine,
      ...(isName && { typedAs: address }),
      ...(isName && login.hasEntry && { alias: address, address: login.hostname }),
    };
  });
}

/** `NAME=IP` gives the same file on every computer. ssh reads a mistyped IP address, such as 10.0.1, as another address. */
function isLookedUp({ name, address }: TypedMachine): boolean {
  return isIP(address) === 0 ? !/^[\d.]+$|:/.test(address) : name === undefined;
}

/** Replaces DNS names by IP addresses. Throws if a name has none, or if an alias leads to this computer, as with a forwarded port. */
export async function withAddresses(machines: readonly TypedMachine[]): Promise<TypedMachine[]> {
  const found = await lookedUp(machines);
  for (const { typedAs, alias, address } of found) {
    if (typedAs === undefined) continue;
    if (alias === undefined && isIP(address) === 0)
      throw new KeelsonError(
        'config.invalid',
        `"${typedAs}" is no IP address, no alias of your ssh_config, and no DNS name with exactly one address`,
        { action: 'Correct it, or give the machine’s IP address.' },
      );
    const why = isIP(address) === 0 ? 'no DNS name with exactly one address here' : unusableAddress(address);
    if (alias !== undefined && why !== null)
      throw new KeelsonError('config.invalid', `your ssh_config has ${alias} at ${address}, which is ${why}`, {
        action: `Give the IP address at which the other machines reach it. Then add ssh: { address: ${alias} } to its entry in cluster.yaml, with its user and port.`,
      });
  }
  return found;
}

const PREFIXES: Readonly<Record<Role, string>> = {
  etcd: 'etcd',
  'control-plane': 'cp',
  worker: 'worker',
  'load-balancer': 'lb',
};

/** Returns the name that the user has given to a machine. Otherwise it is the first label of its alias or DNS name, or the whole name if others share the label. */
export function ownName(machine: TypedMachine, all: readonly TypedMachine[]): string | undefined {
  if (machine.name !== undefined) return machine.name;
  const others = all.filter((other) => other !== machine).flatMap((other) => other.name ?? namesFrom(other));
  return namesFrom(machine).find((name) => !others.includes(name) && machineName.safeParse(name).success);
}

function namesFrom({ typedAs }: TypedMachine): string[] {
  const whole = typedAs?.toLowerCase().replaceAll('_', '-').replace(/\.$/, '');
  return whole === undefined ? [] : [whole.replace(/\..*/, ''), whole];
}

/** Gives each machine a name. One that has none of its own gets the first free one of cp-0, cp-1 and so on. */
export function withNames(machines: readonly TypedMachine[]): NamedMachine[] {
  const own = machines.map((machine) => ownName(machine, machines));
  const taken = new Set(own);
  const numbered = (role: Role): string => {
    let number = 0;
    while (taken.has(`${PREFIXES[role]}-${number}`)) number++;
    const name = `${PREFIXES[role]}-${number}`;
    taken.add(name);
    return name;
  };
  return machines.map((machine, n) => ({
    ...machine,
    name: own[n] ?? numbered(machine.role),
    isNameChosen: machine.name === undefined,
  }));
}
