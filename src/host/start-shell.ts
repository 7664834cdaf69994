import { randomBytes } from 'node:crypto';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { reveal } from '../model/reveal.ts';
import { word } from '../model/shell-word.ts';
import { plainText, sanitizedLine } from '../model/text.ts';
import { createSplitter } from './output-splitter.ts';
import { createRemoteShell, type RemoteShell, type ShellStreams, type ShellTraffic } from './remote-shell.ts';
import { type Bootstrap, bootstrap } from './shell-loop.ts';
import type { SudoPassword } from './sudo-passwords.ts';

/** A session in which a machine's login shell runs one command. `ended` resolves when its streams have closed. */
export interface Channel extends ShellStreams {
  readonly ended: Promise<{ exitCode: number | null }>;
}

export interface StartOptions {
  host: HostId;
  /** The user who logs in, for messages. */
  user: string;
  become: 'sudo' | undefined;
  /** Returns the sudo password. Called only when sudo asks for it. Undefined when there is no user to ask. */
  password: (() => Promise<SudoPassword>) | undefined;
  startMs: number;
  traffic: ShellTraffic;
  lost: () => KeelsonError;
  /** Whether the connection to the machine is lost. If so, a closed session is not blamed on the login shell. */
  isLost: () => boolean;
  graceMs?: number;
}

/** The maximum output in bytes before keelson's command loop starts. A login shell may print a banner, but must not print endlessly. */
const CHATTER_LIMIT = 1024 * 1024;
const TAIL = 2000;

/** The data for starting a login shell, and keelson's command loop inside it. */
export interface ShellStart extends Bootstrap {
  readonly marker: string;
}

export function newShellStart(become: 'sudo' | undefined): ShellStart {
  const marker = randomBytes(16).toString('hex');
  return { ...bootstrap(randomBytes(8).toString('hex'), marker, become), marker };
}

/**
 * Starts keelson's command loop as root, through any login shell. `open` opens a session that runs the given command. Rejects with `host.shell`, `host.sudo` or
 * the error from `options.lost`.
 */
export async function startShell(
  open: (command: string) => Channel,
  options: StartOptions,
  signal: AbortSignal,
  start: ShellStart = newShellStart(options.become),
): Promise<RemoteShell> {
  signal.throwIfAborted();
  const { marker } = start;
  const channel = open(start.command);
  const uid = await waitForReady(channel, start, options, signal);
  if (uid !== '0') {
    channel.kill();
    throw new KeelsonError('host.sudo', `${options.user} on ${options.host} is not root`, {
      host: options.host,
      action: 'Log in as root, or set become: sudo for this machine.',
    });
  }
  return createRemoteShell(channel, {
    host: options.host,
    marker,
    traffic: options.traffic,
    lost: options.lost,
    ...(options.graceMs === undefined ? {} : { graceMs: options.graceMs }),
  });
}

function waitForReady(
  channel: Channel,
  start: ShellStart,
  options: StartOptions,
  signal: AbortSignal,
): Promise<string> {
  const { host, user, become } = options;
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  let ready = 0;
  let greetings = 0;
  let asked = 0;
  let tried: (isRight: boolean | null) => void = () => undefined;
  let opened = false;
  let over = false;
  let timer: NodeJS.Timeout | undefined;
  // The output so far. It is searched for the greeting and sudo's prompt, and shown to the user when the start fails.
  const seen = { stdout: '', stderr: '' };

  const onLine = ({ word, value }: { word: string; value: string }): void => {
    if (word === 'ready' && ++ready === 2) resolve(value);
  };
  const flood = (): void => fail('it does not stop printing output');
  const out = createSplitter(start.marker, () => CHATTER_LIMIT, onLine, flood);
  const err = createSplitter(start.marker, () => CHATTER_LIMIT, onLine, flood);

  function fail(why: string, advice?: string): void {
    const own = [start.greeting, start.prompt].filter((word) => word !== '');
    const said = own.reduce((text, word) => text.replaceAll(word, ''), `${seen.stdout}\n${seen.stderr}`);
    const output = plainText(said, TAIL);
    const barred = barredLogin(output, user, host);
    const action = barred?.action ?? advice ?? SUDO_ADVICE.find(([form]) => form.test(output))?.[1](user);
    // The machine says last why it ends, and its message of the day comes first.
    const words = sanitizedLine(
      lastLine(own.reduce((text, word) => text.replaceAll(word, ''), seen.stderr)) || lastLine(output),
    );
    const cause = advice === undefined && words !== '' ? `${why} (${words})` : why;
    const details = { host, ...(output === '' ? {} : { output }), ...(action === undefined ? {} : { action }) };
    if (options.isLost()) reject(options.lost());
    else if (become !== undefined && greetings > 0) {
      reject(
        new KeelsonError(
          'host.sudo',
          barred?.message ?? `${user} on ${host} cannot become root by sudo: ${cause}`,
          details,
        ),
      );
    } else
      reject(
        new KeelsonError(
          'host.shell',
          barred?.message ?? `the login shell of ${user} on ${host} does not start a command: ${cause}`,
          details,
        ),
      );
  }

  // The timer stops while the user types the password, and starts again when the password was sent.
  function restartTimer(): void {
    clearTimeout(timer);
    timer = setTimeout(() => fail(`nothing happened for ${options.startMs / 1000} s`), options.startMs);
  }

  async function answerPrompt(): Promise<void> {
    asked += 1;
    if (asked > 1) {
      tried(false);
      return fail('the password is wrong');
    }
    if (options.password === undefined)
      return fail(
        'it asks for a password, but keelson cannot ask you for one',
        `Run keelson at a terminal, or give ${user} a NOPASSWD rule in sudoers.`,
      );
    clearTimeout(timer);
    try {
      const password = await options.password();
      if ('refusedBy' in password)
        return fail(`${password.refusedBy} has refused the password, and it was not tried here`);
      tried = password.tried;
      if (over || !channel.stdin.writable) return tried(null);
      channel.stdin.write(`${reveal(password.secret)}\n`);
      restartTimer();
    } catch (error) {
      reject(error);
    }
  }

  function onText(stream: 'stdout' | 'stderr', chunk: Buffer): void {
    const text = (seen[stream] + chunk.toString('latin1')).slice(-CHATTER_LIMIT);
    seen[stream] = text;
    if (stream === 'stdout') greetings = text.split(start.greeting).length - 1;
    if (!opened && greetings >= (become === undefined ? 1 : 2)) {
      opened = true;
      if (become !== undefined) channel.stdin.write(start.opening);
    }
    if (stream === 'stderr' && start.prompt !== '' && !opened) {
      const prompts = text.split(start.prompt).length - 1;
      if (prompts > asked) void answerPrompt();
    }
  }

  const onStdout = (chunk: Buffer): void => {
    if (!opened) onText('stdout', chunk);
    out.push(chunk);
  };
  const onStderr = (chunk: Buffer): void => {
    onText('stderr', chunk);
    err.push(chunk);
  };
  const onError = (): void => undefined;
  const onAbort = (): void => reject(signal.reason);
  channel.stdout.on('data', onStdout);
  channel.stderr.on('data', onStderr);
  channel.stdin.on('error', onError);
  signal.addEventListener('abort', onAbort, { once: true });
  void channel.ended.then(({ exitCode }) => {
    // If sudo allows only one attempt, it exits after a wrong password. The second wording is that of sudo-rs.
    if (/incorrect (?:password|authentication) attempt/.test(seen.stderr)) tried(false);
    fail(`it ended${exitCode === null ? '' : ` with exit code ${exitCode}`}`);
  });
  restartTimer();
  // Without sudo no other program reads stdin, so the input can be sent at once.
  if (become === undefined) channel.stdin.write(start.opening);

  return promise
    .then(
      (uid) => {
        over = true;
        tried(true);
        return uid;
      },
      (error: unknown) => {
        over = true;
        tried(null);
        channel.kill();
        throw error;
      },
    )
    .finally(() => {
      clearTimeout(timer);
      signal.removeEventListener('abort', onAbort);
      channel.stdout.off('data', onStdout);
      channel.stderr.off('data', onStderr);
    });
}

/** Recognises an account that sshd lets in, but that may run no command. The words are those of sshd, sudo and cloud-init. */
function barredLogin(output: string, user: string, host: HostId): { message: string; action: string } | undefined {
  if (/Password change required|Account or password is expired/.test(output))
    return {
      message: `the password of ${user} on ${host} has expired, which also blocks logins with a key`,
      action: `Log in to ${host} as ${user} at a terminal, and set a new password. To keep it from expiring again, run chage -M -1 ${word(user)} there as root.`,
    };
  const other = /Please login as the user "([\w.-]+)" rather than/.exec(output)?.[1];
  if (other === undefined) return undefined;
  // cloud-init writes NONE if the machine has no default user.
  const name = other === 'NONE' ? 'another user' : other;
  return {
    message: `cloud-init has disabled the login of ${user} on ${host}`,
    action: `Log in as ${name}: set ssh.user to that name in cluster.yaml, with become: sudo.`,
  };
}

/** The advice for the refusals of sudo and sudo-rs. */
const SUDO_ADVICE: readonly (readonly [RegExp, (user: string) => string])[] = [
  [
    /you must have a tty/,
    (user) => `Add the line “Defaults:${user} !requiretty” to sudoers with visudo, because keelson uses no terminal.`,
  ],
  [/sudo: (?:command )?not found/, () => 'Install sudo on the machine, or log in as root.'],
  [
    /is not in the sudoers file|is not allowed to (?:execute|run)|I'm afraid I can't do that/,
    (user) => `Allow ${user} to run all commands as root in sudoers, or log in as root.`,
  ],
];

function lastLine(text: string): string {
  return plainText(text, TAIL).split('\n').at(-1) ?? '';
}
