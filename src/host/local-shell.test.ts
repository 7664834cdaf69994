import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { localShell } from './local-shell.ts';

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'local-shell-')));
afterAll(() => rmSync(directory, { recursive: true }));
const run = localShell(directory);
const never = new AbortController().signal;

it('runs a line in the directory, with the variables and without input', async () => {
  expect(await run('pwd; cat; echo "$NODES" >&2; exit 3', { NODES: 'a b' }, never)).toEqual({
    exitCode: 3,
    stdout: `${directory}\n`,
    stderr: 'a b\n',
  });
});

it('ends the children of a command that is stopped', async () => {
  const stop = new AbortController();
  const child = `trap 'echo >ended; exit' TERM; echo >begun; while :; do sleep 0.1; done`;
  const ran = run('sh -c "$CHILD" & wait', { CHILD: child }, stop.signal);
  await expect.poll(() => existsSync(join(directory, 'begun'))).toBe(true);
  stop.abort('Ctrl-C');
  await expect(ran).rejects.toMatchObject({ cause: 'Ctrl-C' });
  await expect.poll(() => existsSync(join(directory, 'ended'))).toBe(true);
});

it('does not wait for a process that the command leaves in the background', async () => {
  expect((await run('sleep 600 & echo $! >pid', {}, never)).exitCode).toBe(0);
  process.kill(Number(readFileSync(join(directory, 'pid'), 'utf8')));
});
