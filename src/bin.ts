#!/usr/bin/env node
import { isatty } from 'node:tty';
import { interruption } from './cli/interruption.ts';
import type { Output } from './cli/io.ts';
import { main } from './cli/main.ts';
import { plainSigns } from './cli/plain-signs.ts';
import { terminalPrompter } from './cli/prompter.ts';

// Only this file and `cli/prompter.ts` use the process's streams directly. Signals and the exit code are handled only here.

/** How long keelson may take to exit by itself after a signal that should stop it at once. After this time it is forced to exit. */
const GRACE_MS = 8000;

function output(stream: NodeJS.WriteStream & { fd: number }): Output {
  // If the reader has closed the stream (`keelson runs | head`), neither the run nor the process may fail because of that.
  let lost: Error | undefined;
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') lost ??= error;
  });
  return {
    write: (text) => {
      stream.write(stream.isTTY === true ? plainSigns(text, process.env) : text);
    },
    written: async () => {
      await new Promise<void>((resolve) => stream.write('', () => resolve()));
      if (lost !== undefined) throw lost;
    },
    isTTY: stream.isTTY === true,
    fd: stream.fd,
    // A terminal that does not know its size reports 0.
    size: () => ({ columns: stream.columns || 80, rows: stream.rows || 24 }),
    onResize: (changed) => {
      stream.on('resize', changed);
      return () => stream.off('resize', changed);
    },
  };
}

async function readStdin(): Promise<string> {
  const parts: Buffer[] = [];
  // The user may have cancelled the command before this function was called.
  ending.cancel.throwIfAborted();
  ending.cancel.addEventListener('abort', () => process.stdin.destroy());
  for await (const part of process.stdin) parts.push(part as Buffer);
  return Buffer.concat(parts).toString('utf8');
}

/** The signal for each control key, such as Ctrl-C. In raw mode the terminal does not send these signals. So keelson itself sends them to its process group. */
const KEYS = { '\u0003': 'SIGINT', '\u001a': 'SIGTSTP', '\u001c': 'SIGQUIT' } as const;

function muteKeys(): () => void {
  const { stdin } = process;
  const mute = (): void => void stdin.setRawMode(true);
  const onKeys = (keys: Buffer): void => {
    for (const [key, signal] of Object.entries(KEYS)) {
      if (!keys.includes(key)) continue;
      if (signal === 'SIGTSTP') stdin.setRawMode(false);
      process.kill(0, signal);
    }
  };
  mute();
  process.on('SIGCONT', mute);
  stdin.on('data', onKeys);
  // An earlier prompt may have paused stdin.
  stdin.resume();
  return () => {
    process.off('SIGCONT', mute);
    stdin.off('data', onKeys);
    stdin.setRawMode(false);
    stdin.pause();
  };
}

// Node would treat an empty HOME as the process's working directory.
if (process.env.HOME === '') delete process.env.HOME;

const ending = interruption();
let signals = 0;
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(name, () => {
    signals += 1;
    // The third signal exits the process at once. The results of running steps stay unknown, so the next run reads the cluster's state again.
    if (signals > 2) process.exit(130);
    if (signals === 2 || !ending.busy()) setTimeout(() => process.exit(130), GRACE_MS).unref();
    ending.signalled();
  });
}
// Shows the cursor again when the process exits, for whatever reason.
process.on('exit', () => {
  if (process.stderr.isTTY) process.stderr.write('\u001b[?25h');
});

// A command that never ends must not count as a success when Node.js runs out of work.
process.exitCode = 1;
const ended = main(
  process.argv.slice(2),
  {
    stdout: output(process.stdout),
    stderr: output(process.stderr),
    readStdin,
    // `isatty(0)` is used instead of `process.stdin.isTTY`, because merely reading `process.stdin` makes Node.js open that stream.
    interactive: isatty(0) && isatty(2),
    ...(isatty(0) ? { muteKeys } : {}),
    env: process.env,
    now: () => new Date(),
    monotonicMs: () => performance.now(),
    atExit: (call) => {
      process.on('exit', call);
    },
  },
  ending,
  terminalPrompter(ending.cancel),
);
// Exits without waiting for the event loop. Otherwise a connection that does not close would keep the process alive.
void ended.then((exitCode) => process.exit(exitCode));
