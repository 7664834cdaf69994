import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { PassThrough, type Readable } from 'node:stream';
import { KeelsonError } from '../model/errors.ts';
import { plainText } from '../model/text.ts';
import { NOT_SIGNED } from './login-problem.ts';
import { sshOptions } from './ssh-config.ts';
import { forwardFailure } from './ssh-failure.ts';
import type { Channel } from './start-shell.ts';
import type { Watcher } from './watcher.ts';

/** The ssh connection to one machine. All its shells and forwards use it. */
export interface Master {
  readonly socket: string;
  readonly isAlive: () => boolean;
  /** Whether ssh has exited because the connection failed. False when it has exited only because its first command finished. */
  readonly hasFailed: () => boolean;
  /** ssh's output, for messages. */
  readonly said: () => string;
  readonly ended: Promise<void>;
  /** Resolves when ssh has exited, or after half a second. Callers wait for this after a failure, to learn whether a lost connection was the cause. */
  readonly mayHaveEnded: () => Promise<void>;
  /** Removes and returns the oldest reason why the machine could not open a forwarded connection. */
  readonly takeForwardFailure: () => { code: string; text: string } | undefined;
  /** The ssh session of the first command, which was started together with the connection. */
  readonly first: Channel;
  readonly openChannel: (command: string) => Channel;
  readonly control: (action: 'forward', forward: string, signal: AbortSignal) => Promise<{ ok: boolean; text: string }>;
  readonly end: () => Promise<void>;
}

/** The first OpenSSH version with ForkAfterAuthentication, SessionType and StdinNull. Older versions exit with an error when they get these options. */
const SESSION_OPTIONS_SINCE = 8.7;
/** The interval at which keelson looks for the control socket. It also looks at once when the machine prints something, or ssh exits. */
const POLL_MS = 25;
const SIGNING_POLL_MS = 500;
const KEPT = 8 * 1024;

export interface MasterOptions {
  program: string;
  /** The version of the ssh program, such as 9.2. */
  version: number;
  socket: string;
  /** All options before `--` and the machine's name. */
  options: readonly string[];
  address: string;
  command: string;
  /** Stops ssh when keelson's process is killed. */
  watcher: Watcher;
  deadlineMs: number;
  /** How long the user may take to confirm the use of a key, as agents and hardware keys may require. */
  confirmMs?: number;
}

/** At this log level, ssh's log shows when a login is waiting for an agent or a hardware key to sign. The debug lines are removed from {@link Master.said}. */
const LOG_LEVEL = 'DEBUG1';
const CONFIRM_MS = 120_000;

/**
 * Opens an SSH master connection to a machine, and runs `command` in the login shell there. Rejects with an `SshFailed` that holds ssh's output, or with the
 * signal's reason.
 */
export async function startMaster(options: MasterOptions, signal: AbortSignal): Promise<Master> {
  signal.throwIfAborted();
  const { program, socket, address } = options;
  const logFile = `${socket}.log`;
  const master = {
    ControlMaster: 'yes',
    ControlPersist: 'no',
    ControlPath: socket.replaceAll('%', '%%'),
    // These options override settings in the user's ssh configuration that would interfere.
    PermitLocalCommand: 'no',
    RemoteCommand: 'none',
    LogLevel: LOG_LEVEL,
    ...(options.version >= SESSION_OPTIONS_SINCE
      ? { ForkAfterAuthentication: 'no', SessionType: 'default', StdinNull: 'no' }
      : {}),
  };
  const args = ['-T', '-a', '-x', '-E', logFile, ...sshOptions(master), ...options.options, '--', address];
  // ssh runs in a separate session. So Ctrl-C in a terminal reaches only this process, which decides what to do.
  const child = spawn(program, [...args, options.command], { detached: true, stdio: ['pipe', 'pipe', 'pipe'] });
  const forget = child.pid === undefined ? () => undefined : options.watcher.watch(child.pid);
  const log = readLog(logFile);
  // The output is buffered in separate streams, because it is read only after the login, and Node drops unread output when a child process exits.
  const output = { stdout: child.stdout.pipe(new PassThrough()), stderr: child.stderr.pipe(new PassThrough()) };
  let alive = true;
  let failed = false;
  const ended = new Promise<void>((resolve) => {
    const onEnd = (exitCode: number | null): void => {
      if (!alive) return;
      alive = false;
      failed = exitCode === null || exitCode === SSH_FAILED;
      forget();
      resolve();
    };
    child.once('exit', onEnd);
    child.once('error', () => onEnd(null));
  });
  const mayHaveEnded = (): Promise<void> =>
    Promise.race([ended, new Promise<void>((resolve) => setTimeout(resolve, TOGETHER_MS).unref())]);
  const end = async (): Promise<void> => {
    if (alive) child.kill('SIGTERM');
    const late = setTimeout(() => child.kill('SIGKILL'), 2000);
    await ended;
    clearTimeout(late);
  };

  const startedAt = performance.now();
  const { deadlineMs, confirmMs = CONFIRM_MS } = options;
  let isSigning = false;
  let deadline = deadlineMs;
  let wake = (): void => undefined;
  child.stdout.once('data', () => wake());
  void ended.then(() => wake());
  // Waits for the control socket, which shows that the login has succeeded. If the login shell exits at once, ssh removes the socket again. So an ssh that has
  // exited without a failure also counts as a successful login.
  while (!existsSync(socket) && (alive || failed)) {
    const spent = performance.now() - startedAt;
    if (spent > deadline && alive) {
      isSigning = log.isSigning();
      if (isSigning && spent < deadlineMs + confirmMs) deadline = spent + SIGNING_POLL_MS;
    }
    const late = spent > deadline;
    if (!alive || late || signal.aborted) {
      await end();
      // The ssh process for a jump host writes to the same stderr, but not to the log file.
      const said = `${await textOf(output.stderr)}${log.text()}`;
      signal.throwIfAborted();
      throw new SshFailed(late ? `${said}\n${isSigning ? NOT_SIGNED : 'Connection timed out'}` : said);
    }
    await new Promise<void>((resolve) => {
      wake = resolve;
      setTimeout(resolve, POLL_MS);
    });
  }

  const base = [
    '-F',
    'none',
    '-S',
    socket.replaceAll('%', '%%'),
    '-o',
    'ControlMaster=no',
    '-o',
    'ProxyCommand=false',
    '-o',
    'LogLevel=ERROR',
    '-T',
    '-a',
    '-x',
  ];
  return {
    socket,
    isAlive: () => alive,
    hasFailed: () => failed,
    mayHaveEnded,
    said: log.text,
    ended,
    takeForwardFailure: log.takeForwardFailure,
    first: { ...channelOf(child, mayHaveEnded), ...output },
    // `machine` is a dummy: ssh requires a host name, but connects through the control socket. If the socket is gone, `ProxyCommand=false` stops ssh from
    // connecting to any host.
    openChannel: (command) => spawnChannel(program, [...base, '--', 'machine', command], mayHaveEnded),
    control: (action, forward, abort) =>
      runControl(program, [...base, '-O', action, '-L', forward, '--', 'machine'], abort),
    end,
  };
}

/** The error when ssh exits before the login. The message is ssh's whole output. */
export class SshFailed extends Error {
  override readonly name = 'SshFailed';
}

/** Returns the output of a program that has exited. Waits at most 200 ms for the stream to close, because another process may still keep it open. */
function textOf(output: Readable): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    output.on('data', (chunk: Buffer) => {
      text += chunk.toString('utf8');
    });
    output.once('close', () => resolve(text));
    setTimeout(() => resolve(text), 200).unref();
  });
}

const SIGNING = /Server accepts key(?![\s\S]*(?:Authenticat|signing failed))/;

/** Reads ssh's log file. It has only ssh's own messages, and no output of the remote command. */
function readLog(file: string) {
  const failures: { code: string; text: string }[] = [];
  let read = 0;
  const whole = (): string => {
    try {
      return readFileSync(file, 'utf8');
    } catch {
      return '';
    }
  };
  const text = (): string => whole().replace(/^debug\d: [^\n]*\n?/gm, '');
  return {
    text: () => text().slice(-KEPT),
    /** Whether the machine has accepted a key, and ssh is waiting for the key's signature. */
    isSigning: () => SIGNING.test(whole()),
    takeForwardFailure: () => {
      if (failures.length === 0) {
        const lines = text().slice(read);
        const complete = lines.slice(0, lines.lastIndexOf('\n') + 1);
        read += complete.length;
        for (const line of complete.split('\n')) {
          const failure = forwardFailure(line);
          if (failure !== null) failures.push(failure);
        }
      }
      return failures.shift();
    },
  };
}

/** ssh's exit code for all its own errors. A remote command may also return it. */
const SSH_FAILED = 255;
const TOGETHER_MS = 500;

/**
 * Opens a session on the connection, which runs one command in the login shell. When the connection is lost, the session may close a moment before the
 * connection does. So a failed session is reported with a short delay, and callers can tell whether the connection was the cause.
 */
function spawnChannel(program: string, args: readonly string[], mayHaveEnded: () => Promise<void>): Channel {
  const child = spawn(program, args, { detached: true, stdio: ['pipe', 'pipe', 'pipe'] });
  return channelOf(child, mayHaveEnded, () => child.kill('SIGKILL'));
}

/**
 * Wraps a child process as a session. When the session is killed, `end` is called to stop the process. The default `end` does nothing, because other sessions
 * may need the process.
 */
function channelOf(
  child: ChildProcessWithoutNullStreams,
  mayHaveEnded: () => Promise<void>,
  end: () => void = () => undefined,
): Channel {
  const ended = new Promise<{ exitCode: number | null }>((resolve) => {
    child.once('close', (exitCode) => {
      if (exitCode !== SSH_FAILED) resolve({ exitCode });
      else void mayHaveEnded().then(() => resolve({ exitCode }));
    });
    child.once('error', () => resolve({ exitCode: null }));
  });
  child.stdin.on('error', () => undefined);
  return {
    stdin: child.stdin,
    stdout: child.stdout,
    stderr: child.stderr,
    ended,
    kill: () => {
      end();
      child.stdin.destroy();
      child.stdout.destroy();
      child.stderr.destroy();
    },
  };
}

function runControl(
  program: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<{ ok: boolean; text: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, {
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe'],
      signal,
      timeout: 10_000,
    });
    let text = '';
    child.stderr.on('data', (chunk: Buffer) => {
      text = (text + chunk.toString('utf8')).slice(-KEPT);
    });
    child.once('error', reject);
    child.once('close', (exitCode) => resolve({ ok: exitCode === 0, text }));
  });
}

const OLDEST = 8;

/** Returns the version of the OpenSSH client. Rejects when it is not installed, or too old. */
export async function checkProgram(program: string): Promise<number> {
  const version = await new Promise<string>((resolve) => {
    const child = spawn(program, ['-V'], { stdio: ['ignore', 'ignore', 'pipe'] });
    let text = '';
    child.stderr.on('data', (chunk: Buffer) => {
      text += chunk.toString('utf8');
    });
    child.once('error', () => resolve(''));
    child.once('close', () => resolve(text));
  });
  const number = Number(/OpenSSH\D*_(\d+\.\d+)/.exec(version)?.[1] ?? 0);
  if (number >= OLDEST) return number;
  const uid = /No user exists for uid (\d+)/.exec(version)?.[1];
  if (uid !== undefined) throw unknownUser(program, uid);
  throw new KeelsonError(
    'host.ssh-client',
    version === ''
      ? `there is no program ${program} on this computer`
      : `${program} is not OpenSSH ${OLDEST}.0 or newer${number === 0 ? `: ${plainText(version, 200)}` : ''}`,
  );
}

/** Returns the error for a uid without an entry in /etc/passwd. Containers often run with such a uid, but ssh does not start without a user name. */
function unknownUser(program: string, uid: string): KeelsonError {
  const line = `keelson:x:${uid}:${process.getgid?.() ?? uid}::${process.env.HOME ?? '/tmp'}:/bin/sh`;
  return new KeelsonError(
    'host.ssh-client',
    `${program} refuses to run as uid ${uid}, which has no line in /etc/passwd`,
    {
      action: `Add a line for this uid, either in the container’s image or before keelson starts: echo '${line}' >>/etc/passwd`,
    },
  );
}
