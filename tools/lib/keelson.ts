import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { word } from '../../src/model/shell-word.ts';

/** Runs keelson as a person would, on this terminal, and shows the command line. Returns the exit code. */
export async function keelson(
  root: string,
  args: readonly string[],
  variables: Record<string, string> = {},
  { cwd = root, stdout = 'inherit' }: { cwd?: string; stdout?: number | 'inherit' } = {},
): Promise<number> {
  process.stdout.write(`\n$ ${['keelson', ...args].map(word).join(' ')}\n`);
  const env = { ...process.env, ...variables };
  const child = spawn(join(root, 'bin/keelson'), args, { cwd, stdio: ['inherit', stdout, 'inherit'], env });
  // keelson gets the terminal's Ctrl-C itself and ends at a safe boundary. The caller waits for that.
  const wait = () => undefined;
  const handOn = () => child.kill('SIGTERM');
  process.on('SIGINT', wait);
  process.on('SIGTERM', handOn);
  try {
    return await new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code) => resolve(code ?? 1));
    });
  } finally {
    process.off('SIGINT', wait);
    process.off('SIGTERM', handOn);
  }
}
