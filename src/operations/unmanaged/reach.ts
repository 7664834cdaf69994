import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createEtcdAdmin } from '../../etcd/admin.ts';
import type { Mention } from '../../facts/survey/machines.ts';
import { makePrivateFolder } from '../../files/private-folder.ts';
import { createConnectGate } from '../../host/connect-gate.ts';
import { keysKnownToUser, type ScannedHost, scanHostKeys } from '../../host/host-keys.ts';
import { recordHostKeys } from '../../host/known-hosts.ts';
import { type ConnectedMachine, openMachines } from '../../host/machines.ts';
import { checkTarget, type SshTarget } from '../../host/ssh-target.ts';
import { loginFinder, type SshLogin, usualLogin } from '../../host/usual-logins.ts';
import { createKubeApi } from '../../kube/api.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import { parseLogin } from '../../model/login.ts';
import type { Secret } from '../../model/secret.ts';
import { dialMember } from '../open/dial-member.ts';
import { operatorName, systemClock } from '../open/local.ts';
import { resolvePath } from '../open/paths.ts';
import type { Place, Reach } from './survey.ts';

/** How the user logs in to the machines of a cluster that has no cluster.yaml. Settings that are not given here come from the user's ssh_config. */
export interface Login {
  /** The machines that the user has named, as `[USER@]ADDRESS[:PORT]`. Any other machine is reached by its entry in ssh_config, or else with the user and the port of the first one. */
  hosts: readonly string[];
  identityFile?: string;
  proxyJump?: string;
  /** Asks whether keelson may log in to machines that the user has not named, or whose host keys the user does not know. */
  allow: (machines: readonly NewMachine[]) => Promise<boolean>;
  askPassword?: (prompt: string) => Promise<Secret>;
}

export interface NewMachine extends Pick<Mention, 'id' | 'address'> {
  /** The role of a machine that keelson has discovered. Absent if the user has named the machine. */
  role?: Mention['role'];
  /** The login as `USER@NAME[:PORT]`, if keelson reaches a discovered machine by a name instead of its address. */
  login?: string;
  /** The fingerprint of a host key that is not in the user's known_hosts files. */
  newKey?: string;
}

export interface OpenReach extends Reach, AsyncDisposable {
  /** Returns the SSH settings for a machine. `login` is an entry of `given`, or the address of a discovered machine. */
  readonly targetOf: (login: string) => SshTarget;
  /** Returns the host keys of the machines as lines of a known_hosts file. */
  readonly hostKeys: () => Promise<readonly string[]>;
  /** Returns the machines that have yet to answer a request from keelson. */
  readonly asked: () => readonly HostId[];
}

const CONNECT_MS = 5_000;

function parseHost(text: string): Omit<SshTarget, 'id'> {
  const login = parseLogin(text);
  if (login === null)
    throw new KeelsonError('usage', `${JSON.stringify(text)} does not have the form [USER@]ADDRESS[:PORT]`, {
      action: 'Name a control plane as you do for ssh, such as admin@10.0.0.11.',
    });
  return login;
}

/** Returns the logins that the user has named, by their address. Logins that share an address are told apart by their port. */
async function namedLogins(hosts: readonly string[]): Promise<{ logins: Map<string, SshLogin>; connectMs: number }> {
  const all = await Promise.all(
    hosts.map(parseHost).map(async (typed) => {
      const { user, port, connectMs } = await usualLogin(typed.address);
      return { login: { user, port, ...typed }, connectMs };
    }),
  );
  const logins = new Map<string, SshLogin>();
  for (const { login } of all) {
    const { address, port } = login;
    const isShared = all.some((other) => other.login.address === address && other.login.port !== port);
    const name = isShared ? `${urlHost(address)}:${port}` : address;
    if (!logins.has(name)) logins.set(name, login);
  }
  // There is no `spec.timeouts` yet, so the user's ssh_config raises the limits for slow machines.
  return { logins, connectMs: Math.max(CONNECT_MS, ...all.map(({ connectMs }) => connectMs)) };
}

/**
 * Chooses for each machine the first of its targets at which an sshd answers. A machine that answers nowhere keeps its first target, with that error. The
 * result's `scanned` also has the jump hosts.
 */
async function firstAnswering(
  choices: readonly (readonly SshTarget[])[],
  scan: (targets: readonly SshTarget[]) => Promise<readonly ScannedHost[]>,
): Promise<{ targets: ReadonlyMap<HostId, SshTarget>; scanned: readonly ScannedHost[] }> {
  const [targets, scanned] = [new Map<HostId, SshTarget>(), new Map<string, ScannedHost>()];
  for (let round = 0; ; round++) {
    const next = choices.flatMap((all) => all[round] ?? []).filter(({ id }) => scanned.get(id)?.result.is !== 'seen');
    if (next.length === 0) return { targets, scanned: [...scanned.values()] };
    for (const one of await scan(next)) {
      if (round > 0 && one.result.is === 'failed') continue;
      scanned.set(one.host ?? `jump ${one.place}`, one);
      const target = next.find(({ id }) => id === one.host);
      if (target !== undefined) targets.set(target.id, target);
    }
  }
}

/**
 * Creates the SSH, Kubernetes and etcd clients for reading a real cluster that has no cluster.yaml. New SSH host keys are kept in a temporary directory, so the
 * user's known_hosts never changes.
 */
export async function openReach({ hosts, allow, askPassword, ...ssh }: Login): Promise<OpenReach> {
  const { logins, connectMs } = await namedLogins(hosts);
  const [first] = logins.values();
  const limits = { timeoutMs: connectMs, wayMs: 2 * connectMs };
  if (ssh.identityFile !== undefined) ssh.identityFile = resolvePath(ssh.identityFile, process.cwd());
  const folder = await makePrivateFolder();
  const knownHostsFile = join(folder, 'known_hosts');
  const connected = new Map<string, ConnectedMachine>();
  const opened: { close: () => unknown; asked?: () => readonly HostId[] }[] = [];
  const keep = <T extends { close: () => unknown }>(one: T): T => {
    opened.unshift(one);
    return one;
  };
  const chosen = new Map<string, SshTarget>();
  const targetWith = (id: string, login: Omit<SshTarget, 'id'>): SshTarget => ({
    ...login,
    ...ssh,
    id: id as HostId,
    ...(login.user !== 'root' && { become: 'sudo' }),
  });
  let finder: ReturnType<typeof loginFinder> | undefined;
  // The gate limits the number of ssh processes in a large cluster.
  const gate = createConnectGate();
  const choicesOf = async ({ id, address }: Mention): Promise<readonly SshTarget[]> => {
    const named = logins.get(address);
    if (named !== undefined || first === undefined) return [targetWith(id, named ?? { address })];
    checkTarget({ id, address });
    finder ??= loginFinder(first);
    const find = await finder;
    return (await gate([], () => find(id, address))).map((login) => targetWith(id, login));
  };
  const machineOf = (places: ReadonlyMap<HostId, Place>, id: HostId): ConnectedMachine => {
    const machine = connected.get(places.get(id)?.login ?? '');
    if (machine === undefined) throw new KeelsonError('host.unreachable', `${id} was not seen`, { host: id });
    return machine;
  };
  return {
    clock: systemClock,
    given: [...logins.keys()],
    targetOf: (login) => chosen.get(login) ?? targetWith(login, logins.get(login) ?? { ...first, address: login }),
    logIn: async (machines, named, signal) => {
      const options = { knownHostsFile, timeouts: { connectMs }, patience: Math.ceil(connectMs / CONNECT_MS) };
      const { targets, scanned } = await firstAnswering(await Promise.all(machines.map(choicesOf)), (next) =>
        scanHostKeys({ ...options, hosts: next }, signal),
      );
      const failed = new Map(
        scanned.flatMap(({ host, result }) => (result.is === 'failed' ? [[host, result.error]] : [])),
      );
      const asks = await newMachines(machines, targets, scanned, named);
      if (asks.length > 0 && !(await allow(asks))) {
        if (named)
          throw new KeelsonError('host.key-unknown', 'you did not accept the host key', {
            action:
              'Compare its fingerprint with the one that the machine’s console shows. Then run the same command again.',
          });
        return new Map();
      }
      await recordHostKeys(knownHostsFile, (await Promise.all(scanned.map(trustedLines))).flat());
      const open = keep(
        await openMachines({
          ...options,
          hosts: [...targets.values()],
          clock: systemClock,
          ...(askPassword && { askPassword }),
        }),
      );
      return new Map(
        machines.map(({ id, address }) => {
          const error = failed.get(id);
          // A machine that has not answered the scan would only time out again.
          if (error !== undefined) return [address, { id, runAll: () => Promise.reject(error) }];
          const target = targets.get(id);
          if (target !== undefined) chosen.set(address, target);
          connected.set(address, open.get(id));
          return [address, open.get(id).read];
        }),
      );
    },
    kube: ({ credentials }, places) =>
      keep(
        createKubeApi({
          dial: async (id, signal, port) => {
            const machine = machineOf(places, id);
            return machine.dial(places.get(id)?.address ?? '', port ?? places.get(id)?.port ?? 0, signal);
          },
          credentials: async () => credentials,
          clock: systemClock,
          operator: operatorName(),
          ...limits,
        }),
      ),
    etcd: ({ credentials }, places) => {
      const machine = (id: HostId) => ({
        dial: async (...to: Parameters<ConnectedMachine['dial']>) => machineOf(places, id).dial(...to),
      });
      return keep(
        createEtcdAdmin({
          dial: (endpoint, signal) => dialMember([...places.keys()], machine)(endpoint, signal),
          credentials: async () => credentials,
          ...limits,
        }),
      );
    },
    hostKeys: async () => (await readFile(knownHostsFile, 'utf8')).split('\n').filter(Boolean),
    asked: () => opened.flatMap(({ asked }) => asked?.() ?? []),
    [Symbol.asyncDispose]: async () => {
      for (const { close } of opened) await close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/**
 * Returns the host keys that ssh may accept from a scanned machine. If the user's known_hosts files list the machine, their keys are used instead of the
 * scanned ones. ssh then refuses a machine whose key has changed.
 */
async function trustedLines({ result }: ScannedHost): Promise<readonly string[]> {
  if (result.is === 'failed') return [];
  const known = await keysKnownToUser(result.keys);
  return (known.length > 0 ? known : result.keys).map(({ knownHostsLine }) => knownHostsLine);
}

async function newMachines(
  machines: readonly Mention[],
  targets: ReadonlyMap<HostId, SshTarget>,
  scanned: readonly ScannedHost[],
  named: boolean,
): Promise<readonly NewMachine[]> {
  const all = await Promise.all(
    scanned.map(async ({ host, place, result }): Promise<NewMachine[]> => {
      if (result.is === 'failed') return [];
      const [key] = (await keysKnownToUser(result.keys)).length > 0 ? [] : result.keys;
      const { id = place as HostId, address = place, role } = machines.find((one) => one.id === host) ?? {};
      if (key === undefined && (named || role === undefined)) return [];
      const isByName = !named && role !== undefined && targets.get(id)?.address !== address;
      return [
        {
          id,
          address,
          ...(!named && role && { role }),
          ...(isByName && { login: place }),
          ...(key && { newKey: key.fingerprint }),
        },
      ];
    }),
  );
  return all.flat();
}
