import { machineName } from '../config/fields/grammar.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { Ports } from '../engine/types.ts';
import type { View } from '../facts/types.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import { type HostId, hostId } from '../model/ids.ts';
import { parseIp } from '../model/ip.ts';
import { word } from '../model/shell-word.ts';
import { type Policy, standardPolicy } from '../plan/policy.ts';
import type { Plan } from '../plan/types.ts';
import type { ResetIntent } from '../plan/workflows/reset.ts';
import type { Machine } from '../ports/machine.ts';
import type { InventoryHost, InventoryLogin } from '../ports/vault.ts';
import { othersContainers } from '../steps/machine/other-containers.ts';
import { resetHost } from '../steps/machine/reset-host.ts';
import { type MadePlan, makePlan, type Operator, type Ran, type RunRequest, runPlan, type Subject } from './run/run.ts';

export interface ResetRequest {
  /** The machines to reset, as `NAME` or `NAME=ADDRESS`. They must have left the cluster already. An empty list resets the whole cluster. */
  hosts: readonly string[];
  /** Machines that the reset skips. If any machine is skipped, the vault is kept. */
  except: readonly string[];
}

/** A machine that cluster.yaml does not list. */
export interface FormerHost {
  id: HostId;
  address: string;
  /** The machine's SSH settings that differ from `spec.ssh`. */
  ssh?: InventoryLogin;
  /** The machine's roles according to the inventory. */
  roles?: readonly string[];
}

/**
 * Returns the machines outside the configuration that keelson must also connect to. They come from the inventory, or from `NAME=ADDRESS` arguments. Throws
 * `host.unknown` for a name without a known address.
 */
export function formerHosts(
  config: ClusterConfig,
  recorded: readonly InventoryHost[],
  named: readonly string[],
): FormerHost[] {
  const listed = new Map(config.spec.hosts.map((h) => [h.name, h.address]));
  const found = new Map<string, string>();
  const logins = new Map(recorded.map(({ name, ssh }) => [name as string, ssh]));
  for (const { name, address } of recorded) if (!listed.has(name)) found.set(name, address);
  for (const argument of named) {
    const { name, address } = parseArgument(argument);
    if (address !== null && listed.has(name))
      throw unknownHost(`${name} is in cluster.yaml, which already has its address`);
    if (address !== null) found.set(name, address);
    if (!listed.has(name) && !found.has(name))
      throw unknownHost(`${name} is neither in cluster.yaml nor in the inventory`);
  }
  for (const [name, address] of found) {
    const taken = [...listed].find(([, other]) => other === address);
    if (taken !== undefined && isNamed(named, name))
      throw new KeelsonError(
        'reset.current-member',
        `${name} cannot be reset: its former address ${address} now belongs to ${taken[0]} in cluster.yaml`,
        {
          action: `Check the name and the address. If ${name} still exists at another address, give it as ${name}=ADDRESS.`,
        },
      );
  }
  const addresses = new Set(listed.values());
  return [...found]
    .filter(([, address]) => !addresses.has(address))
    .map(([name, address]) => formerHost(hostId(name), address, logins.get(name)));
}

/** Returns the recorded machines that the configuration no longer lists, except those whose address now belongs to another machine. */
export function leavingHosts({ spec }: ClusterConfig, recorded: readonly InventoryHost[]): readonly FormerHost[] {
  const names = new Set<string>(spec.hosts.map(({ name }) => name));
  const addresses = new Set(spec.hosts.map(({ address }) => address));
  return recorded
    .filter(({ name, address }) => !names.has(name) && !addresses.has(address))
    .map(({ name, address, ssh, roles }) => ({ ...formerHost(name, address, ssh), roles }));
}

function formerHost(id: HostId, address: string, ssh: InventoryLogin | undefined): FormerHost {
  return { id, address, ...(ssh === undefined ? {} : { ssh }) };
}

/** Returns the name in an argument, `NAME` or `NAME=ADDRESS`. */
export function nameIn(argument: string): string {
  return parseArgument(argument).name;
}

function isNamed(named: readonly string[], name: string): boolean {
  return named.some((argument) => nameIn(argument) === name);
}

function parseArgument(argument: string): { name: string; address: string | null } {
  const [name = '', ...rest] = argument.split('=');
  const address = rest.length === 0 ? null : rest.join('=');
  if (!machineName.safeParse(name).success)
    throw unknownHost(`${JSON.stringify(name)} is not a valid name for a machine`);
  if (address !== null && parseIp(address) === null)
    throw unknownHost(`${JSON.stringify(address)} is not an IP address`);
  return { name, address };
}

function unknownHost(message: string): KeelsonError {
  return new KeelsonError('host.unknown', message);
}

/**
 * Turns a reset request into the planner's input: an intent that lists the machines to clear. `machines` has the machines in cluster.yaml, and also those that
 * were removed from that file.
 */
export function resetIntent(machines: Iterable<HostId>, { hosts, except }: ResetRequest): ResetIntent {
  const all = [...machines];
  const known = (names: readonly string[]): HostId[] =>
    names.map((argument) => {
      const name = nameIn(argument);
      const host = all.find((id) => id === name);
      if (host === undefined) throw unknownHost(`${name} is not one of ${all.join(', ')}`);
      return host;
    });
  const named = [...new Set(known(hosts))];
  const left = [...new Set(known(except))];
  if (named.length > 0 && left.length > 0)
    throw new KeelsonError(
      'usage',
      '--except works only when the whole cluster is reset, so it cannot be combined with machine names',
      {
        action: 'Give either machine names or --except.',
      },
    );
  // A reset that names all machines is a reset of the whole cluster.
  if (named.length > 0 && named.length < all.length) return { kind: 'reset', scope: 'hosts', hosts: named, except: [] };
  const rest = all.filter((host) => !left.includes(host));
  if (rest.length === 0)
    throw new KeelsonError('usage', '--except names every machine, so there is nothing to reset', {
      action: 'Name fewer machines in --except.',
    });
  return { kind: 'reset', scope: 'cluster', hosts: rest, except: left };
}

/** Removes the machines in `except` from `ports.machines`. keelson does not even connect to them, because they may no longer exist. */
export function resetPorts(ports: Ports, { except }: ResetIntent): Ports {
  return { ...ports, machines: new Map([...ports.machines].filter(([id]) => !except.includes(id))) };
}

/** Reads all facts and plans the reset. Writes nothing. If there is nothing to do, the plan has no steps, and its warnings say so. */
export async function planReset(
  subject: Subject,
  ports: Ports,
  request: ResetRequest,
  signal: AbortSignal,
  policy: Policy = standardPolicy,
): Promise<MadePlan & { intent: ResetIntent }> {
  const intent = resetIntent(ports.machines.keys(), request);
  const { result, view } = await makePlan(subject, resetPorts(ports, intent), intent, signal, policy);
  if (!result.ok) return { result: { ...result, refusals: withTrust(result.refusals, request) }, view, intent };
  const kept = await notCleared(ports, result.plan, view, signal);
  return { result: { ...result, warnings: [...result.warnings, ...kept] }, view, intent };
}

/**
 * Returns a warning for each machine that will not be reset because it may have containers that do not belong to the cluster. The user should know this before
 * confirming the reset.
 */
async function notCleared(ports: Ports, { steps }: Plan, view: View, signal: AbortSignal): Promise<readonly Finding[]> {
  const found = await Promise.all(
    steps.map(async ({ kind, on }): Promise<readonly Finding[]> => {
      const machine = ports.machines.get(on);
      if (kind !== resetHost.kind || machine === undefined) return [];
      // An error is ignored here. The run queries the machine again, and reports the error then.
      const error = await othersContainers(machine.read, view, signal).catch(() => null);
      if (error === null) return [];
      const { code, action } = error.toJSON();
      return [{ code, severity: 'warning', host: on, message: `${on} will not be reset: ${error.message}`, action }];
    }),
  );
  return found.flat();
}

/**
 * Adds a `keelson hosts trust` command to each refusal about an unknown host key. The vault no longer has the key of a machine that has left. The command
 * repeats the user's `NAME=ADDRESS` argument, because the address may not be recorded anywhere.
 */
export function withTrust(refusals: readonly Finding[], { hosts }: Pick<ResetRequest, 'hosts'>): readonly Finding[] {
  return refusals.map((found) => {
    if (found.code !== 'host.key-unknown' || found.host === undefined) return found;
    const argument = hosts.find((named) => nameIn(named) === found.host) ?? found.host;
    return { ...found, action: `Compare the fingerprint, then record it: keelson hosts trust ${word(argument)}` };
  });
}

/** Runs a reset that the user has confirmed. Locks only the cluster's own machines: former members do not count. */
export async function runReset(
  subject: Subject,
  ports: Ports,
  operator: Operator,
  request: Omit<RunRequest, 'intent' | 'lockOn'> & { intent: ResetIntent },
  policy: Policy = standardPolicy,
): Promise<Ran | 'nothing-to-do'> {
  const reached = resetPorts(ports, request.intent);
  const listed = lockedBy(subject, reached);
  // cluster.yaml may list only new machines, while the cluster to reset is still on the previous ones. The previous machines are then locked too, because they
  // store the cluster's lock and its fencing number.
  const isElsewhere =
    request.intent.scope === 'cluster' && !request.approved.steps.some(({ on }) => listed.includes(on));
  const lockOn = isElsewhere ? [...reached.machines.keys()] : listed;
  return runPlan(subject, reached, operator, { ...request, lockOn }, policy);
}

/** Returns the machines on which a reset takes the cluster lock. */
export function resetLocks(subject: Subject, ports: Ports, intent: ResetIntent): ReadonlyMap<HostId, Machine> {
  const { machines } = resetPorts(ports, intent);
  const counting = lockedBy(subject, { machines });
  return new Map([...machines].filter(([id]) => counting.includes(id)));
}

function lockedBy({ config }: Subject, { machines }: Pick<Ports, 'machines'>): HostId[] {
  const members = config.spec.hosts.map((h) => hostId(h.name)).filter((id) => machines.has(id));
  return members.length > 0 ? members : [...machines.keys()];
}
