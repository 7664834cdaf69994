import { spawn } from 'node:child_process';
import type { RunLocally } from '../ports/step-context.ts';

/** How many characters are kept from the end of a command's output. */
const KEPT = 64 * 1024;
/** How long to wait for more output after a command has exited. The wait is short, because a background process of the command may keep the pipes open. */
const LAST_OUTPUT_MS = 1_000;

/**
 * Runs the user's own commands on this computer. Each gets a process group of its own: the terminal's Ctrl-C does not
 * reach it, and an aborted `signal` ends it together with its children.
 */
export function localShell(directory: string): RunLocally {
  return (line, environment, signal) =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const env = { ...process.env, ...environment };
      const child = spawn('sh', ['-c', line], {
        cwd: directory,
        env,
        detached: true,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      const said = { stdout: '', stderr: '' };
      for (const name of ['stdout', 'stderr'] as const)
        child[name].setEncoding('utf8').on('data', (text: string) => {
          said[name] = (said[name] + text).slice(-KEPT);
        });
      const end = (): void => {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
        reject(new Error('the command was stopped', { cause: signal.reason }));
      };
      signal.addEventListener('abort', end, { once: true });
      child.on('error', reject);
      child.on('exit', () => {
        signal.removeEventListener('abort', end);
        setTimeout(() => {
          child.stdout.destroy();
          child.stderr.destroy();
        }, LAST_OUTPUT_MS).unref();
      });
      child.on('close', (code) => resolve({ exitCode: code ?? 128, ...said }));
    });
}
