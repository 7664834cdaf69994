import { isIP } from 'node:net';
import { KeelsonError } from '../../model/errors.ts';
import { parseLogin } from '../../model/login.ts';
import type { NamedMachine, TypedMachine } from '../../operations/init-machines.ts';
import { HOST_FLAGS, type Host } from './in-flags.ts';

// Reads the machines of `keelson init`, in flags and in answers. Each has the form [NAME=][USER@]ADDRESS[:PORT].

/** Returns the machines of a list that is separated by spaces or commas. */
export function parseMachines(list: string, role: Host['role']): TypedMachine[] {
  return list
    .split(/[\s,]+/)
    .filter((text) => text !== '')
    .map((text) => parseMachine(text, role));
}

export function parseMachine(text: string, role: Host['role']): TypedMachine {
  const [, name, rest = text] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  const login = parseLogin(rest);
  if (login !== null) return { ...login, role, ...(name !== undefined && { name }) };
  throw new KeelsonError('usage', `${HOST_FLAGS[role]} ${JSON.stringify(text)} is not [NAME=][USER@]ADDRESS[:PORT]`, {
    action: 'Write a machine like 10.77.0.20, cp-0=admin@10.77.0.20:2222 or [fd00::20]:2222, or give its ssh alias.',
  });
}

/** Returns the machines with their IP addresses and logins. Throws if a name leads to no address that a cluster can use. */
export async function locate(typed: readonly TypedMachine[], user: string | undefined): Promise<TypedMachine[]> {
  const { withAddresses, withLogins } = await import('../../operations/init-machines.ts');
  return withAddresses(await withLogins(typed, user));
}

export function hasIpAddress({ address }: TypedMachine): boolean {
  return isIP(address) !== 0;
}

/** Returns what the user should compare in the new file, because keelson has chosen it. */
export function machineNotes(hosts: readonly NamedMachine[]): string[] {
  const aliased = hosts.filter(({ alias }) => alias !== undefined);
  return [
    ...(hosts.some(({ isNameChosen }) => isNameChosen)
      ? [
          `The machines are called ${listed(hosts.map(({ name }) => name))}. They keep these names after the first apply.`,
        ]
      : []),
    ...(aliased.length > 0
      ? [
          `Your ssh_config has ${listed(aliased.map(({ alias, address }) => `${alias} at ${address}`))}. If the machines reach each other at other addresses, correct each address in the file.`,
        ]
      : []),
  ];
}

const MOST_LISTED = 6;

function listed(words: readonly string[]): string {
  const more = words.length - MOST_LISTED;
  return `${words.slice(0, MOST_LISTED).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
