import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import pLimit from 'p-limit';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { commands } from '../src/cli/commands.ts';
import type { CommandSpec } from '../src/cli/define.ts';
import { versionText } from '../src/cli/version.ts';

// Unpacks the archive for this platform, and runs it where there is neither Node nor npm.

const root = join(import.meta.dirname, '..');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
const platform = `${process.platform}-${process.arch}`;
const name = `keelson-${version}-${platform}`;

let folder: string;
let work: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson archive-'));
  must(process.execPath, ['tools/pack.ts', '--platform', platform, '--out', folder], root);
  must('sha256sum', ['--check', 'SHA256SUMS'], folder);
  must('tar', ['xzf', `${name}.tar.gz`], folder);
  // PATH as on a computer without Node: these programs, and an ssh that reaches no machine.
  mkdirSync(join(folder, 'bin'));
  for (const tool of ['sh', 'uname', 'find', 'readlink'])
    symlinkSync(must('sh', ['-c', `command -v ${tool}`], folder), join(folder, 'bin', tool));
  writeFileSync(join(folder, 'bin/ssh'), '#!/bin/sh\n[ "$1" = -V ] || exit 255\necho OpenSSH_9.2p1 >&2\n');
  chmodSync(join(folder, 'bin/ssh'), 0o755);
  work = join(folder, 'work');
  mkdirSync(work);
  const cluster = readFileSync(join(root, 'examples/lab-etcd.yaml'), 'utf8');
  writeFileSync(join(work, 'cluster.yaml'), cluster.replace(/source: bundle\n.*\n/, 'source: preinstalled\n'));
});
afterAll(() => rmSync(folder, { recursive: true }), 60_000);

function must(program: string, args: readonly string[], cwd: string): string {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${status}:\n${stdout}${stderr}`);
  return stdout.trim();
}

async function keelson(...args: readonly string[]) {
  const env = { PATH: join(folder, 'bin'), HOME: work };
  const child = spawn(join(folder, name, 'bin/keelson'), args, { cwd: work, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const [[code], out, err] = await Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)]);
  return { code: code as number, out, err };
}

it('runs without Node, npm and a network', async () => {
  expect(await keelson('version')).toMatchObject({ code: 0, out: expect.stringContaining(versionText()) });
  expect(await keelson('validate')).toMatchObject({ code: 0, err: '' });
  expect(await keelson('validate', '-f', 'none.yaml')).toMatchObject({
    code: 1,
    out: '',
    err: expect.stringContaining('error[config.unreadable]'),
  });
});

it('has the changelog of its version', () => {
  expect(readFileSync(join(folder, name, 'CHANGELOG.md'), 'utf8')).toContain(`\n## ${version}`);
});

/** By command: arguments with which it only reads, or writes a file of its own. Null: it changes machines or the vault, or asks a person. */
const reading: Readonly<Record<string, readonly string[] | null>> = {
  init: ['--file', 'made.yaml', '--force', '--name', 'lab', '--host', 'etcd-0=10.77.0.10'],
  inspect: ['no such host'],
  adopt: ['no such host'],
  validate: [],
  'hosts trust': null,
  check: [],
  plan: [],
  apply: null,
  status: [],
  test: null,
  production: [],
  audit: [],
  kubeconfig: ['--out', '-'],
  render: ['rendered', '--force'],
  'bundle create': null,
  'backup create': null,
  'backup list': [],
  'backup fetch': null,
  'backup access': [],
  'backup verify': ['cluster.yaml'],
  'backup drill': null,
  'backup open': null,
  'backup kubectl': null,
  'backup export': null,
  login: null,
  restore: null,
  certificates: [],
  'certificates renew': null,
  'certificates client': null,
  'vault recover': null,
  rotate: ['--status'],
  runs: [],
  'runs show': ['last'],
  lock: [],
  unlock: null,
  reset: null,
  release: null,
  prepare: null,
  reboot: null,
  explain: ['vault.busy'],
  completion: ['bash'],
  version: [],
  identity: ['--identity', 'made-identity.txt'],
  'vault choose': [],
};

function namesOf(specs: readonly CommandSpec[], before = ''): string[] {
  return specs.flatMap(({ name: word, load, commands: inner = [] }) => [
    ...(load === undefined ? [] : [`${before}${word}`]),
    ...namesOf(inner, `${before}${word} `),
  ]);
}

describe('the output of the commands that read', () => {
  const few = pLimit(2);

  it('has all commands', () => {
    expect(Object.keys(reading).sort()).toEqual(namesOf(commands).sort());
  });

  // Each process costs half a second. One printer makes both formats for programs.
  const cases = Object.entries(reading).flatMap(([command, args], n) =>
    args === null ? [] : [{ command, args, format: n % 2 === 0 ? 'json' : 'yaml' }],
  );
  it.concurrent.each(cases)('$command says the same to people and as $format', ({ command, args, format }) =>
    few(async () => {
      const said = async (as: string) => {
        const { code, out, err } = await keelson(...command.split(' '), ...args, '--output', as);
        expect(err).not.toMatch(/^\s+at .*:\d+|error\[internal\]/m);
        return { code, output: out === '' ? err : out };
      };
      const [human, document] = [await said('human'), await said(format)];
      expect(human.output).not.toBe('');
      expect(document.code).toBe(human.code);
      // This one prints a script, whatever the format.
      if (command === 'completion') return expect(document.output).toBe(human.output);
      const read = format === 'json' ? JSON.parse(document.output) : parse(document.output);
      expect(read).toMatchObject({ apiVersion: 'keelson.dev/v1alpha1', kind: expect.any(String) });
    }),
  );
});
