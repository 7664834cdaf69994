import type { Duplex } from 'node:stream';
import { orAborted } from '../model/abort.ts';
import { KeelsonError } from '../model/errors.ts';
import { urlHost } from '../model/ip.ts';
import { plainText } from '../model/text.ts';
import type { Clock } from '../ports/clock.ts';
import type { CommandResult } from '../ports/host.ts';
import type { ConnectGate } from './connect-gate.ts';
import { createForwards, type Forwards } from './forward.ts';
import { loginProblem } from './login-problem.ts';
import { type Master, SshFailed, startMaster } from './master.ts';
import type { RemoteShell, ShellRequest, ShellTraffic } from './remote-shell.ts';
import { recordedKeys, type SshSettings, targetOptions } from './ssh-config.ts';
import { classify, isRefusedBy, sshError } from './ssh-failure.ts';
import { jumpsOf, type SshTarget, sshCommand } from './ssh-target.ts';
import { newShellStart, type ShellStart, startShell } from './start-shell.ts';
import type { SudoPassword } from './sudo-passwords.ts';
import { swappedAddress } from './swapped-address.ts';
import type { Watcher } from './watcher.ts';

export interface Traffic extends ShellTraffic {
  connects: number;
}

/** Settings and state that all connections share. */
export interface ConnectionContext {
  hosts: readonly SshTarget[];
  program: string;
  version: number;
  folder: string;
  watcher: Watcher;
  configFile: string;
  settings: SshSettings;
  gate: ConnectGate;
  clock: Clock;
  traffic: Traffic;
  /** Returns the sudo password for a machine. The user is asked only once; then the password is kept in memory. */
  password: ((target: SshTarget) => Promise<SudoPassword>) | undefined;
  /** Returns an unused file name for a Unix socket: an SSH control socket, or a forwarded port. */
  nextName: () => string;
  recorded: () => Promise<string>;
  startMs: number;
}

/** The shells of one machine: `main` for quick commands, `bulk` for long ones, so that `main` stays free. */
export type ShellUse = 'main' | 'bulk';

/** The connection to one machine. It is opened at the first use, and again after it was lost. */
export interface Connection {
  readonly run: (
    use: ShellUse,
    requests: readonly ShellRequest[],
    signal: AbortSignal,
  ) => Promise<readonly CommandResult[]>;
  readonly dial: (address: string, port: number, signal: AbortSignal) => Promise<Duplex>;
  readonly connect: (signal: AbortSignal) => Promise<void>;
  /** Closes the current SSH connection if `isIdle` confirms that nothing uses it. The next request to the machine opens a new connection. */
  readonly rest: (isIdle: () => boolean) => Promise<void>;
  readonly close: () => Promise<void>;
}

interface Live {
  master: Master;
  forwards: Forwards;
  shells: Readonly<Record<ShellUse, Shell>>;
}

type Shell = () => Promise<RemoteShell>;

/**
 * The pauses between attempts when sshd closes connections before the login. Each pause is extended at random, up to twice its length, so that not all
 * connections are tried again at the same time.
 */
const BUSY_PAUSES_MS = [150, 400, 1000, 2000];

/**
 * If a login takes at least `SILENT_AFTER_MS` and then fails because the machine is unreachable, its error is remembered for `SILENT_FOR_MS`. During that time,
 * further logins fail at once with the same error. Otherwise each caller would wait for the whole timeout.
 */
const SILENT_AFTER_MS = 2_000;
const SILENT_FOR_MS = 1_000;

export function createConnection(target: SshTarget, context: ConnectionContext): Connection {
  const { id } = target;
  const place = placeOf(target);
  const closing = new AbortController();
  // ssh's last output on the lost connection.
  let lastWords = '';

  const lost = (): KeelsonError => {
    if (closing.signal.aborted)
      return new KeelsonError('host.unreachable', `keelson has already closed its connection to ${id}`, { host: id });
    return lostError(target, lastWords);
  };

  async function attempt(command: string): Promise<Master> {
    const recorded = await context.recorded();
    checkExpected(target, recorded);
    context.traffic.connects += 1;
    const jumps = jumpsOf(target).length;
    return startMaster(
      {
        program: context.program,
        version: context.version,
        watcher: context.watcher,
        command,
        socket: `${context.folder}/${context.nextName()}`,
        options: ['-F', context.configFile, ...targetOptions(target, context.settings, recorded)],
        address: target.address,
        deadlineMs: context.settings.connectMs * (2 + jumps),
      },
      closing.signal,
    );
  }

  /**
   * Returns the error of a failed login. ssh ignores an unreadable key file, and the machine then refuses the login. In this case the error names the key file.
   */
  async function loginError(said: string): Promise<KeelsonError> {
    const jump = jumpsOf(target).find((one) => one.host !== target.address && isRefusedBy(one, said));
    const error = sshError(id, place, said, sshCommand(target));
    if (jump !== undefined)
      return new KeelsonError(
        'host.auth',
        `the jump host ${jump.host}, on the way to ${id}, refuses the login`,
        error.details,
      );
    if (error.code === 'host.key-changed')
      return swappedAddress(id, said, { hosts: context.hosts, recorded: await context.recorded() }) ?? error;
    if (error.code !== 'host.auth') return error;
    const options = ['-F', context.configFile, ...targetOptions(target, context.settings, await context.recorded())];
    const ssh = { program: context.program, args: [...options, '--', target.address] };
    const problem = await loginProblem(said, target.identityFile, ssh);
    if (problem === null) return error;
    const { text, action } = problem;
    return new KeelsonError('host.auth', `${error.message}: ${text}`, { ...error.details, action });
  }

  let silence: { until: number; error: SshFailed } | null = null;

  async function attemptUnlessSilent(command: string): Promise<Master> {
    const begun = context.clock.monotonicMs();
    if (silence !== null && begun < silence.until) throw silence.error;
    try {
      return await attempt(command);
    } catch (error) {
      const now = context.clock.monotonicMs();
      if (now - begun >= SILENT_AFTER_MS && error instanceof SshFailed && classify(error.message) === 'unreachable')
        silence = { until: now + SILENT_FOR_MS, error };
      throw error;
    }
  }

  async function login(command: string): Promise<Master> {
    for (let round = 0; ; round++) {
      try {
        return await context.gate(jumpsOf(target), () => attemptUnlessSilent(command));
      } catch (error) {
        if (closing.signal.aborted) throw lost();
        if (!(error instanceof SshFailed)) throw error;
        const pause = BUSY_PAUSES_MS[round];
        if (classify(error.message) !== 'busy' || pause === undefined) throw await loginError(error.message);
        await context.clock.sleep(pause * (1 + Math.random()), closing.signal);
      }
    }
  }

  async function open(): Promise<Live> {
    const first = newShellStart(target.become);
    const master = await login(first.command);
    lastWords = '';
    void master.ended.then(() => {
      lastWords = master.said();
    });
    const forwards = createForwards(master, context.folder, lost, context.nextName);
    let isFirst = true;
    const main = reusable(() => {
      const given = isFirst ? first : undefined;
      isFirst = false;
      return start(master, given);
    }, isOpen);
    const bulk = reusable(() => start(master), isOpen);
    // The main shell is set up now, not at its first use. Its command was already started with the SSH login, and sudo may be waiting there for the password.
    main().catch(() => undefined);
    return { master, forwards, shells: { main, bulk } };
  }

  /** Starts a shell on the connection. With `given`, it uses the session that was opened together with the connection, instead of a new session. */
  function start(master: Master, given?: ShellStart): Promise<RemoteShell> {
    const { password, startMs, traffic } = context;
    const options = {
      host: id,
      user: target.user ?? 'the user',
      become: target.become,
      password: password === undefined ? undefined : () => password(target),
      startMs,
      traffic,
      lost,
      isLost: master.hasFailed,
    };
    return startShell(given === undefined ? master.openChannel : () => master.first, options, closing.signal, given);
  }

  let resting: Live | undefined;
  const held = reusable(open, (live) => live !== resting && live.master.isAlive());
  let last: Promise<Live> | undefined;

  async function current(): Promise<Live> {
    if (closing.signal.aborted) throw lost();
    last = held();
    return last;
  }

  /**
   * Calls `use` with the current connection. If that connection turns out to be dead, calls `use` again with a new one. The retry is safe, because `use` only
   * opens a shell or a forwarded connection, and sends no request yet.
   */
  async function withLive<T>(use: (live: Live) => Promise<T>): Promise<T> {
    const found = await current();
    try {
      return await use(found);
    } catch (error) {
      const isLoss = error instanceof KeelsonError && error.code === 'host.unreachable';
      if (closing.signal.aborted || found.master.isAlive() || !isLoss) throw error;
      return use(await current());
    }
  }

  const shell = (use: ShellUse): Promise<RemoteShell> => withLive(({ shells }) => shells[use]());

  return {
    run: async (use, requests, signal) => {
      signal.throwIfAborted();
      const ready = await orAborted(shell(use), signal);
      return ready.run(requests, signal);
    },
    dial: async (address, port, signal) => {
      signal.throwIfAborted();
      return orAborted(
        withLive(({ forwards }) => forwards.dial(address, port, signal)),
        signal,
      );
    },
    connect: async (signal) => {
      await orAborted(shell('main'), signal);
    },
    rest: async (isIdle) => {
      const found = await last?.catch(() => undefined);
      if (found === undefined || !isIdle()) return;
      resting = found;
      await found.master.end();
    },
    close: async () => {
      closing.abort(new Error('closed'));
      const found = await last?.catch(() => undefined);
      await found?.master.end();
    },
  };
}

const isOpen = (shell: RemoteShell): boolean => shell.isOpen();

/** Returns a getter that caches the value from `make`, and makes a new value when `isGood` rejects the cached one. Concurrent calls share one attempt. */
function reusable<T>(make: () => Promise<T>, isGood: (made: T) => boolean): () => Promise<T> {
  let present: { promise: Promise<T>; made?: T } | undefined;
  return () => {
    if (present !== undefined && (present.made === undefined || isGood(present.made))) return present.promise;
    const next: { promise: Promise<T>; made?: T } = { promise: make() };
    present = next;
    next.promise.then(
      (made) => {
        next.made = made;
      },
      () => {
        if (present === next) present = undefined;
      },
    );
    return next.promise;
  };
}

/** Throws if the recorded host key differs from the one in the configuration. */
function checkExpected(target: SshTarget, recorded: string): void {
  const keys = recordedKeys(target, recorded);
  if (target.hostKey === undefined || keys.length === 0) return;
  if (keys.some((key) => key.fingerprint === target.hostKey)) return;
  throw new KeelsonError(
    'host.key-changed',
    `the host key on record for ${target.id} (${placeOf(target)}) is not the one that cluster.yaml names, ${target.hostKey}`,
    {
      host: target.id,
      action: `Find out which fingerprint is right: run ssh-keygen -lf with the public host key on the machine’s console. If cluster.yaml is wrong, correct the machine’s ssh.hostKey there. If you have replaced the machine, run keelson hosts trust --replace ${target.id}.`,
    },
  );
}

export function placeOf(target: SshTarget): string {
  const user = target.user === undefined ? '' : `${target.user}@`;
  const address = urlHost(target.address);
  return `${user}${address}${target.port === undefined || target.port === 22 ? '' : `:${target.port}`}`;
}

/** Returns the error for a lost connection. `said` is ssh's last output. */
function lostError(target: SshTarget, said: string): KeelsonError {
  const output = plainText(said, 2000);
  const because = output === '' ? '' : `: ${output.split('\n').at(-1)}`;
  return new KeelsonError(
    'host.unreachable',
    `the connection to ${target.id} (${placeOf(target)}) was lost${because}`,
    {
      host: target.id,
      ...(output === '' ? {} : { output }),
    },
  );
}
