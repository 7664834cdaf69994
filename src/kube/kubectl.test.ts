import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { startKubectl } from './kubectl.ts';

let folder: string;
const pidFile = () => join(folder, 'pid');

/** Puts a program with the name of kubectl on the PATH. */
function kubectlThat(does: string): void {
  writeFileSync(join(folder, 'kubectl'), `#!/bin/sh\necho $$ >'${pidFile()}'\n${does}\n`);
  chmodSync(join(folder, 'kubectl'), 0o755);
}

function runs(): boolean {
  const pid = readFileSync(pidFile(), 'utf8').trim();
  return existsSync(`/proc/${pid}`) && !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-kubectl-test-'));
  vi.stubEnv('PATH', `${folder}${delimiter}${process.env.PATH ?? ''}`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

it('kubectl goes on until it is ended', async () => {
  kubectlThat('echo ready "$@"; exec sleep 60');
  const running = await startKubectl(['proxy'], { context: 'lab' });
  expect(running.ready).toBe('ready proxy --context lab\n');
  expect([running.isRunning(), runs()]).toEqual([true, true]);
  running.end();
  await expect.poll(runs).toBe(false);
  await expect.poll(running.isRunning).toBe(false);
});

it('kubectl ends when keelson is killed, and its directory goes with it', async () => {
  const own = mkdtempSync(join(folder, 'own-'));
  kubectlThat('echo ready; exec sleep 60');
  const script = `import { startKubectl } from '${join(import.meta.dirname, 'kubectl.ts')}';
await startKubectl([], {}, '${own}'); process.stdout.write('started'); setInterval(() => {}, 1000);`;
  const keelson = spawn(process.execPath, ['--input-type=module', '--eval', script], { stdio: ['ignore', 'pipe', 2] });
  await new Promise((resolve) => keelson.stdout?.once('data', resolve));
  expect(runs()).toBe(true);
  keelson.kill('SIGKILL');
  await expect.poll(runs).toBe(false);
  await expect.poll(() => existsSync(own)).toBe(false);
});

it('says why kubectl does not start', async () => {
  kubectlThat('echo "error: context \\"lab\\" does not exist" >&2; exit 1');
  await expect(startKubectl(['proxy'], {})).rejects.toThrow(/context "lab" does not exist/);
  rmSync(join(folder, 'kubectl'));
  vi.stubEnv('PATH', folder);
  await expect(startKubectl(['proxy'], {})).rejects.toThrow('kubectl is not on the PATH of this computer');
});

it('says that an image without a shell is the reason', async () => {
  kubectlThat('echo ready');
  await expect(startKubectl(['proxy'], {}, '', join(folder, 'no-sh'))).rejects.toThrow('there is no /bin/sh');
});
