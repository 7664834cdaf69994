import { type ChildProcess, spawn } from 'node:child_process';
import { shellFile } from '../model/shell-file.ts';

/** Stops other processes when keelson's process exits unexpectedly or is killed. */
export interface Watcher {
  /** Watches a process, and returns a function that stops watching it. Call that function when the process has exited, because its pid may soon be reused. */
  readonly watch: (pid: number) => () => void;
  /** Begins to watch without a process, so that the directory is removed in any case. */
  readonly start: () => void;
  readonly close: () => void;
}

/** Returns a watcher. Its helper process is started at the first call of `watch` or `start`. */
export function createWatcher(folder: string): Watcher {
  let child: ChildProcess | undefined;

  function start(): ChildProcess {
    // The watcher runs in a separate session, so that Ctrl-C in a terminal reaches only keelson's own process.
    const started = spawn('/bin/sh', ['-c', shellFile(import.meta.url, './watcher.sh'), 'sh', folder], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    started.on('error', () => undefined);
    started.stdin?.on('error', () => undefined);
    return started;
  }

  return {
    watch: (pid) => {
      child ??= start();
      const { stdin } = child;
      stdin?.write(`+ ${pid}\n`);
      return () => stdin?.write(`- ${pid}\n`);
    },
    start: () => {
      child ??= start();
    },
    close: () => {
      child?.stdin?.end('.\n');
    },
  };
}
