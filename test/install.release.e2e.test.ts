import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';

// Tests everything of which npm can make a package, from a clone that nobody has touched, through the registry that `make install` uses.

const root = join(import.meta.dirname, '..');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
const notCommitted = ['.git', '.keelson', 'dist', 'node_modules'];
const timeout = 300_000;

let folder: string;
let clone: string;
let project: string;

function run(argv: readonly [string, ...string[]], cwd: string, more: NodeJS.ProcessEnv = {}): string {
  const [program, ...args] = argv;
  // Variables of git are left out: in a git hook they name the hook's own repository.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_'));
  const env = { ...Object.fromEntries(inherited), ...more };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, encoding: 'utf8', stdio: ['ignore'] });
  if (status !== 0) throw new Error(`${argv.join(' ')} ended with ${status}:\n${stdout}${stderr}`);
  return stdout.trim();
}

// The clone comes from a repository of its own, so that changes count before they are committed, and it does not matter whether this one is shallow or somebody
// else's.
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson install-'));
  const origin = join(folder, 'origin');
  cpSync(root, origin, { recursive: true, filter: (path) => !notCommitted.includes(relative(root, path)) });
  run(['git', 'init', '--quiet'], origin);
  run(['git', 'add', '--all'], origin);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost', '-c', 'commit.gpgSign=false'];
  run(['git', ...author, 'commit', '--quiet', '--no-verify', '--message', 'test'], origin);
  clone = join(folder, 'clone');
  run(['git', 'clone', '--quiet', origin, clone], folder);
  project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  // This stands in for the Node of an older system.
  mkdirSync(join(folder, 'old'));
  writeFileSync(join(folder, 'old/node'), '#!/bin/sh\necho v20.20.2\n');
  chmodSync(join(folder, 'old/node'), 0o755);
}, timeout);
afterAll(() => {
  rmSync(folder, { recursive: true });
}, timeout);

/** Installs over what was installed there before, so that the Node that comes along is unpacked once. */
function install(...what: string[]): void {
  run(['npm', 'install', '--no-audit', '--no-fund', '--loglevel=error', ...what], project);
}

/** Expects the installed keelson to write a cluster's configuration, and from that every file of its machines. */
function expectToWork(commit = run(['git', 'rev-parse', 'HEAD'], clone).slice(0, 8)): void {
  const program = join(project, 'node_modules/.bin/keelson');
  const work = mkdtempSync(join(folder, 'work-'));
  const env = { HOME: work, PATH: `${folder}/old:${process.env.PATH}`, KEELSON_NODE: '' };
  const keelson = (...args: string[]) => run([program, ...args], work, env);
  expect(keelson('--version')).toBe(`keelson ${version} (${commit})`);
  const hosts = [0, 1, 2].flatMap((index) => ['--host', `etcd-${index}=10.77.0.1${index}`]);
  // The default source would fetch the key of the packages' repository.
  keelson('init', '--name', 'lab', '--source', 'preinstalled', ...hosts);
  keelson('render', 'files');
  const rendered = join(work, 'files/hosts/etcd-2/etc/keelson/kubeadmcfg.yaml');
  expect(readFileSync(rendered, 'utf8')).toContain('10.77.0.12');
}

it('runs when it was installed from a git address', { timeout }, () => {
  install('--allow-git=root', `git+${pathToFileURL(clone).href}`);
  expectToWork();
});

it('runs when it was installed from what npm pack makes', { timeout }, () => {
  const archive = run(['npm', 'pack', '--silent', '--pack-destination', folder], clone);
  install(join(folder, archive));
  expectToWork('unknown commit');
});

it('runs when it was installed from what npm run pack makes', { timeout }, () => {
  symlinkSync(join(root, 'node_modules'), join(clone, 'node_modules'));
  const archive = run(['npm', 'run', '--silent', 'pack', '--', '--package-only'], clone);
  install(archive);
  expectToWork();
});
