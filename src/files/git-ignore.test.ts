import { execFileSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { KeelsonError } from '../model/errors.ts';
import { keepBackupOutOfGit, keepOutOfGit } from './git-ignore.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson git-'));
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

const git = (...args: string[]) => execFileSync('git', args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });

function added(): string[] {
  git('add', '--all');
  return git('ls-files', '-z').split('\0').slice(0, -1);
}

async function writeKey(name: string): Promise<void> {
  await keepOutOfGit(join(folder, name));
  writeFileSync(join(folder, name), 'a key');
}

it.each(['lab.kubeconfig', 'my lab ', '*', '[a]', '#a', '!a', '-a', 'a\\b', 'a\nb', ':(top)a'])(
  'git ignores %j, and nothing else',
  async (name) => {
    git('init');
    writeFileSync(join(folder, 'a'), 'mine');
    await writeKey(name);
    expect(added()).toEqual(['.gitignore', 'a']);
  },
);

it('a key beside a vault is ignored by a later repository, with one line that follows the user’s', async () => {
  mkdirSync(join(folder, '.keelson'));
  writeFileSync(join(folder, '.gitignore'), 'plans/');
  await writeKey('key');
  await writeKey('key');
  expect(readFileSync(join(folder, '.gitignore'), 'utf8')).toBe('plans/\n/key\n');
  git('init');
  expect(added()).toEqual(['.gitignore']);
});

it('nothing is written outside a checkout, or where git ignores the file already', async () => {
  await writeKey('key');
  expect(readdirSync(folder)).toEqual(['key']);
  git('init');
  writeFileSync(join(folder, '.gitignore'), 'k*\n');
  await writeKey('key');
  expect(readFileSync(join(folder, '.gitignore'), 'utf8')).toBe('k*\n');
});

it('a tracked file is refused, and accepted after the advised command', async () => {
  git('init');
  writeFileSync(join(folder, 'my key'), 'an old key');
  added();
  const refused = (await writeKey('my key').catch((error: unknown) => error)) as KeelsonError;
  expect(refused.message).toContain('git tracks');
  expect(readFileSync(join(folder, 'my key'), 'utf8')).toBe('an old key');
  execFileSync('sh', ['-c', /Run (.*), and then/.exec(refused.action)?.[1] ?? 'false']);
  await writeKey('my key');
  expect(added()).toEqual(['.gitignore']);
});

async function writeBackups(...names: string[]): Promise<void> {
  for (const name of names) {
    await keepBackupOutOfGit(join(folder, name));
    writeFileSync(join(folder, name), 'a backup');
  }
}

it('backups are ignored without a change of a tracked file, which would fail git pull --rebase', async () => {
  git('init', '--template=');
  mkdirSync(join(folder, 'my [lab]'));
  for (const name of ['.gitignore', 'tracked.backup']) writeFileSync(join(folder, name), 'plans/\n');
  added();
  await writeBackups('my [lab]/1.backup', 'my [lab]/2.backup', 'lab.age');
  expect(readFileSync(join(folder, '.git/info/exclude'), 'utf8')).toBe('/my\\ \\[lab]/*.backup\n/lab.age\n');
  expect(git('diff', '--name-only')).toBe('');
  await writeBackups('tracked.backup', '3.backup');
  expect(added()).toEqual(['.gitignore', 'tracked.backup']);
});

it('backups beside a vault are ignored by a later repository, with one line', async () => {
  mkdirSync(join(folder, '.keelson'));
  await writeBackups('1.backup', '2.backup');
  expect(readFileSync(join(folder, '.gitignore'), 'utf8')).toBe('/*.backup\n');
});

it('a .gitignore that cannot be written stops no backup', async () => {
  for (const name of ['.keelson', '.gitignore']) mkdirSync(join(folder, name));
  await expect(writeBackups('1.backup')).resolves.toBeUndefined();
});

it('git ignores the file to which the output is redirected, and others cannot read it', () => {
  git('init');
  writeFileSync(join(folder, 'a'), 'mine');
  const output = openSync(join(folder, 'shop.yaml'), 'w');
  onTestFinished(() => closeSync(output));
  const script = `import(${JSON.stringify(join(import.meta.dirname, 'git-ignore.ts'))}).then((it) => it.keepOutputOutOfGit(1))`;
  execFileSync(process.execPath, ['-e', script], { cwd: folder, stdio: ['ignore', output, 'inherit'] });
  expect(statSync(join(folder, 'shop.yaml')).mode & 0o777).toBe(0o600);
  expect(added()).toEqual(['.gitignore', 'a']);
});
