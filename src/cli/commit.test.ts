import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { COMMIT_FILE, commitOf } from './commit.ts';

const { PATH } = process.env;
let root: string;

function git(...args: string[]): string {
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  return execFileSync('git', [...author, ...args], {
    cwd: root,
    env: { PATH },
    encoding: 'utf8',
    stdio: 'pipe',
  }).trim();
}

function commit(directory = root): string {
  git('-C', directory, 'commit', '--allow-empty', '--message', directory);
  return git('-C', directory, 'rev-parse', 'HEAD');
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson commit-'));
  for (const name of [COMMIT_FILE, '.gitattributes'])
    copyFileSync(join(import.meta.dirname, '../..', name), join(root, name));
  git('init');
  git('add', '--all');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

describe.each([
  ['with git', PATH],
  ['without git', '/nonexistent'],
])('%s', (_, path) => {
  beforeEach(() => {
    vi.stubEnv('PATH', path);
  });

  it('follows the HEAD of a checkout', () => {
    expect(commitOf(root)).toBeNull();
    const first = commit();
    git('pack-refs', '--all');
    expect(commitOf(root)).toBe(first);
    const second = commit();
    expect(commitOf(root)).toBe(second);
    git('checkout', first);
    expect(commitOf(root)).toBe(first);
  });

  it('gives a worktree its own commit, also in a hook of another one', () => {
    commit();
    git('worktree', 'add', 'tree');
    const own = commit(join(root, 'tree'));
    vi.stubEnv('GIT_DIR', join(root, '.git'));
    expect(commitOf(join(root, 'tree'))).toBe(own);
  });

  it.each(['bin', '.git'])('ignores the repository around a package with an empty %s', (name) => {
    commit();
    mkdirSync(join(root, 'keelson', name), { recursive: true });
    expect(commitOf(join(root, 'keelson'))).toBeNull();
  });
});

it('marks changes of tracked files, and ignores other files', () => {
  const head = commit();
  writeFileSync(join(root, 'cluster.yaml'), '');
  expect(commitOf(root)).toBe(head);
  writeFileSync(join(root, '.gitattributes'), '');
  expect(commitOf(root)).toBe(`${head}-dirty`);
});

it('knows the commit of what git archive has made', () => {
  const archived = commit();
  git('archive', '--prefix=keelson/', '--output=keelson.tar', 'HEAD');
  execFileSync('tar', ['xf', 'keelson.tar'], { cwd: root });
  commit();
  expect(commitOf(join(root, 'keelson'))).toBe(archived);
});

it('knows the commit that npm has installed from a git address', () => {
  const installed = 'a'.repeat(40);
  const packages = { 'node_modules/keelson': { resolved: `git+file:///keelson#${installed}` } };
  mkdirSync(join(root, 'node_modules/keelson'), { recursive: true });
  writeFileSync(join(root, 'node_modules/.package-lock.json'), JSON.stringify({ packages }));
  expect(commitOf(join(root, 'node_modules/keelson'))).toBe(installed);
});
