import { spawn } from 'node:child_process';
import { delimiter, join } from 'node:path';

export interface CommandOptions {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
  /** After this time the command and all processes of its group are killed. */
  readonly timeoutMs?: number;
  /** Shows standard output and error as they come, instead of keeping them. */
  readonly show?: boolean;
}

export interface CommandOutcome {
  /** The exit status, or 137 for a command that was killed. */
  readonly code: number;
  /** Standard output and error as they came; empty when they were shown. */
  readonly output: string;
  readonly timedOut: boolean;
}

/** Thrown when this process was asked to end while a command ran. The command got the same signal and has ended. */
export class Interrupted extends Error {
  readonly exitCode = 130;
}

const SIGKILL_CODE = 137;
const LAST_WORDS_MS = 2_000;

/**
 * Runs a command with this Node and the project's tools on PATH. The command has a process group of its own, so that a time limit ends all its processes.
 * Ctrl-C and a request to end are passed on to it.
 */
export async function runCommand(argv: readonly string[], options: CommandOptions): Promise<CommandOutcome> {
  const [program = '', ...args] = argv;
  const child = spawn(program, args, {
    cwd: options.cwd,
    env: { ...process.env, ...colours(), ...options.env, PATH: toolPath(options.cwd) },
    stdio: options.show === true ? ['ignore', 'inherit', 'inherit'] : ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const chunks: Buffer[] = [];
  child.stdout?.on('data', (chunk: Buffer) => chunks.push(chunk));
  child.stderr?.on('data', (chunk: Buffer) => chunks.push(chunk));
  let timedOut = false;
  const killGroup = (signal: NodeJS.Signals) => {
    if (child.pid === undefined) return;
    try {
      process.kill(-child.pid, signal);
    } catch {
      // The whole group has ended already.
    }
  };
  const onTimeout = () => {
    timedOut = true;
    killGroup('SIGKILL');
  };
  const timer = options.timeoutMs === undefined ? undefined : setTimeout(onTimeout, options.timeoutMs);
  let interrupted = false;
  const handOn = (signal: NodeJS.Signals) => {
    interrupted = true;
    killGroup(signal);
  };
  // This process ends with the first command that Ctrl-C has stopped. Others may ignore the signal, or have begun since.
  const onExit = () => killGroup('SIGKILL');
  process.on('exit', onExit);
  process.on('SIGINT', handOn);
  process.on('SIGTERM', handOn);
  try {
    const code = await new Promise<number>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (status) => resolve(status ?? SIGKILL_CODE));
      // A process that the command left behind may hold the pipe open for ever.
      child.once('exit', (status) => setTimeout(() => resolve(status ?? SIGKILL_CODE), LAST_WORDS_MS).unref());
    });
    if (interrupted) throw new Interrupted();
    return { code, output: Buffer.concat(chunks).toString('utf8'), timedOut };
  } finally {
    clearTimeout(timer);
    process.off('exit', onExit);
    process.off('SIGINT', handOn);
    process.off('SIGTERM', handOn);
    child.stdout?.destroy();
    child.stderr?.destroy();
  }
}

/** Turns colours off when standard output is no terminal: a command whose output is kept cannot see whether it will be shown on one. */
function colours(): Readonly<Record<string, string | undefined>> {
  return process.stdout.isTTY ? {} : { NO_COLOR: '1', FORCE_COLOR: undefined };
}

function toolPath(root: string): string {
  const node = join(process.execPath, '..');
  return [node, join(root, 'node_modules/.bin'), process.env.PATH ?? ''].join(delimiter);
}
