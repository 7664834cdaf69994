import { rm } from 'node:fs/promises';
import type { Duplex } from 'node:stream';
import { makePrivateFolder, writePrivately } from '../files/private-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import type { Secret } from '../model/secret.ts';
import type { Clock } from '../ports/clock.ts';
import type { WriteCommand } from '../ports/command.ts';
import { STATE_DIRECTORY } from '../ports/commands/lock/lock.ts';
import type { CommandResult, ReadHost } from '../ports/host.ts';
import { lockHostOver } from '../ports/lock-host.ts';
import type { Machine } from '../ports/machine.ts';
import { createConnectGate } from './connect-gate.ts';
import { type Connection, type ConnectionContext, createConnection, type Traffic } from './connection.ts';
import { metFullDisk } from './disk-full.ts';
import { knownHostsForSsh, knownHostsReader } from './known-hosts.ts';
import { checkProgram } from './master.ts';
import { CUT_OFF, type StreamedInput } from './remote-shell.ts';
import { configText, type SshSettings } from './ssh-config.ts';
import { checkTarget, type SshTarget } from './ssh-target.ts';
import { sudoPasswords } from './sudo-passwords.ts';
import { createWatcher } from './watcher.ts';
import { createTransfers, createWriteHost, one, type Transfers, withPatience } from './write-host.ts';

export interface MachinesOptions {
  hosts: readonly SshTarget[];
  /** The cluster's own known_hosts file; it may be absent. */
  knownHostsFile: string;
  concurrency?: {
    connects?: number;
    /** The number of unused connections that stay open. */
    idle?: number;
  };
  timeouts?: {
    /** The timeout for one TCP connection and sshd's greeting. A login may take twice as long. */
    connectMs?: number;
    /** A connection counts as lost when the machine has not answered for this long. */
    aliveMs?: number;
    /** The timeout for a login shell to start a command, and for sudo. */
    shellMs?: number;
  };
  /** The factor by which the timeouts of all commands grow; 1 if absent. */
  patience?: number;
  /** Asks the user for a sudo password, at most once for each user name. */
  askPassword?: (prompt: string) => Promise<Secret>;
  clock: Clock;
  /** The OpenSSH client. */
  program?: string;
}

export interface ConnectedMachine extends Machine {
  /** Opens a stream from the machine to an address and port. If the connection is refused, the stream fails with the same error code as in Node. */
  readonly dial: (address: string, port: number, signal: AbortSignal) => Promise<Duplex>;
  /** Runs a command without the cluster's lock. It may write only temporary things of its own. A large `input` does not delay other commands. */
  readonly runUnfenced: (command: WriteCommand, signal: AbortSignal, input?: StreamedInput) => Promise<CommandResult>;
}

export interface Machines {
  /** Returns a machine. keelson connects to it at the first call, and again after the connection was lost. */
  readonly get: (id: HostId) => ConnectedMachine;
  /** Connects immediately. Rejects with `host.unreachable`, `host.auth`, `host.key-unknown`, `host.key-changed`, `host.shell` or `host.sudo`. */
  readonly connect: (id: HostId, signal: AbortSignal) => Promise<ConnectedMachine>;
  /** Closes all connections, and stops their processes. Calls that are still running reject with `host.unreachable`. */
  readonly close: () => Promise<void>;
  readonly counts: () => Traffic;
  /** Returns the machines that have a pending request. */
  readonly asked: () => readonly HostId[];
}

/** The default number of idle connections that stay open. Each connection has its own ssh process, which takes about 4 MB of memory. */
const MOST_IDLE = 48;

const DEFAULTS = { connectMs: 10_000, aliveMs: 15_000 };
/** The timeout for starting a login shell, as a multiple of the connection timeout. The first login after a boot also starts the user's systemd. */
const SHELL_PER_CONNECT = 1.5;

export async function openMachines(options: MachinesOptions): Promise<Machines> {
  const program = options.program ?? 'ssh';
  for (const target of options.hosts) checkTarget(target);
  const version = await checkProgram(program);
  const folder = await makePrivateFolder();
  const shellMs = SHELL_PER_CONNECT * Math.max(DEFAULTS.connectMs, options.timeouts?.connectMs ?? 0);
  const timeouts = { ...DEFAULTS, shellMs, ...options.timeouts };
  const knownHostsFile = await knownHostsForSsh(options.knownHostsFile, folder);
  const settings: SshSettings = { knownHostsFile, ...timeouts };
  const traffic: Traffic = { connects: 0, commands: 0, roundTrips: 0, bytesSent: 0, bytesReceived: 0 };
  const recorded = knownHostsReader(options.knownHostsFile);
  const configFile = `${folder}/config`;
  await writePrivately(configFile, configText(options.hosts, settings, await recorded()));

  const watcher = createWatcher(folder);
  let sockets = 0;
  const context: ConnectionContext = {
    hosts: options.hosts,
    program,
    version,
    folder,
    watcher,
    configFile,
    settings,
    traffic,
    clock: options.clock,
    gate: createConnectGate(options.concurrency?.connects),
    password: options.askPassword === undefined ? undefined : sudoPasswords(options.askPassword),
    nextName: () => String(++sockets),
    recorded,
    startMs: timeouts.shellMs,
  };
  const open = new Map<HostId, number>();
  const idle = { ends: new Set<EndIdle>(), most: options.concurrency?.idle ?? MOST_IDLE };
  const connections = new Map<HostId, Connection>(
    options.hosts.map((target) => [target.id, counted(target.id, createConnection(target, context), open, idle)]),
  );

  function connectionOf(id: HostId): Connection {
    const connection = connections.get(id);
    if (connection === undefined) throw new KeelsonError('internal', `${id} is not one of the machines`);
    return connection;
  }

  const transfers = createTransfers(options.clock);
  const get = (id: HostId): ConnectedMachine => machineOver(id, connectionOf(id), options, transfers);
  return {
    get,
    connect: async (id, signal) => {
      await connectionOf(id).connect(signal);
      return get(id);
    },
    close: async () => {
      await Promise.all([...connections.values()].map((connection) => connection.close()));
      watcher.close();
      await rm(folder, { recursive: true, force: true });
    },
    counts: () => ({ ...traffic }),
    asked: () => [...open].flatMap(([id, questions]) => (questions > 0 ? [id] : [])),
  };
}

/** Closes the connection of an idle machine. */
type EndIdle = () => void;

/** Wraps a connection, so that its pending requests are counted. When too many connections are idle, the least recently used one is closed. */
function counted(
  id: HostId,
  connection: Connection,
  open: Map<HostId, number>,
  idle: { ends: Set<EndIdle>; most: number },
): Connection {
  // A connection that has opened a stream never counts as idle, because the stream outlives the request that opened it.
  let hasStreams = false;
  const isIdle = (): boolean => !hasStreams && (open.get(id) ?? 0) === 0;
  const end: EndIdle = () => {
    connection.rest(isIdle).catch(() => {});
  };
  async function count<T>(question: Promise<T>): Promise<T> {
    open.set(id, (open.get(id) ?? 0) + 1);
    idle.ends.delete(end);
    try {
      return await question;
    } finally {
      open.set(id, (open.get(id) ?? 0) - 1);
      if (isIdle()) idle.ends.add(end);
      const [longest] = idle.ends;
      if (idle.ends.size > idle.most && longest !== undefined) {
        idle.ends.delete(longest);
        longest();
      }
    }
  }
  return {
    run: (use, requests, signal) => count(connection.run(use, requests, signal)),
    dial: (address, port, signal) => {
      hasStreams = true;
      return count(connection.dial(address, port, signal));
    },
    connect: (signal) => count(connection.connect(signal)),
    rest: connection.rest,
    close: connection.close,
  };
}

function machineOver(
  id: HostId,
  plain: Connection,
  { clock, patience = 1 }: MachinesOptions,
  transfers: Transfers,
): ConnectedMachine {
  const connection: Connection = {
    ...plain,
    run: (use, requests, signal) =>
      plain.run(
        use,
        requests.map((request) => withPatience(request, patience)),
        signal,
      ),
  };
  const read: ReadHost = {
    id,
    runAll: async (commands, signal) => {
      try {
        return await connection.run('main', commands, signal);
      } catch (error) {
        if (!(error instanceof KeelsonError && error.details.cause === CUT_OFF)) throw error;
        // The shell was closed because of another command. These commands only read, so they can be sent again.
        return connection.run('main', commands, signal);
      }
    },
  };
  return {
    id,
    read,
    lock: lockHostOver(
      id,
      async (command, signal) => {
        const result = one(await connection.run('main', [command], signal));
        const full = metFullDisk(id, `the lock command ${command.builder}`, result);
        if (full !== null) throw full;
        return result;
      },
      clock,
    ),
    bind: (binding) => createWriteHost(read, connection, binding, STATE_DIRECTORY, clock, patience, transfers),
    dial: connection.dial,
    runUnfenced: async (command, signal, input) => {
      const request = { ...command, stdin: input ?? command.stdin };
      return one(await connection.run(input === undefined ? 'main' : 'bulk', [request], signal));
    },
  };
}
