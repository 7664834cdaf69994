import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { locate } from '../operations/open/context.ts';
import { interruption } from './interruption.ts';
import { recorder } from './io.ts';
import { main } from './main.ts';
import { buildProgram } from './program.ts';
import { typedPaths } from './typed-paths.ts';

const RUN = '20261121t101500z-3f9a1c';
const { HOME } = process.env;
const before = process.cwd();

let folder: string;
let home: string;
let work: string;
beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'keelson-tilde-')));
  home = join(folder, 'the home');
  work = join(folder, 'work');
  mkdirSync(home);
  mkdirSync(work);
  process.env.HOME = home;
  process.chdir(work);
});
afterEach(() => {
  process.chdir(before);
  if (HOME === undefined) delete process.env.HOME;
  else process.env.HOME = HOME;
  rmSync(folder, { recursive: true });
});

async function keelson(...argv: string[]): Promise<{ code: number; out: string; err: string }> {
  return keelsonWith({}, ...argv);
}

async function keelsonWith(env: Record<string, string>, ...argv: string[]) {
  const [stdout, stderr] = [recorder(), recorder()];
  const unasked = () => Promise.reject(new Error('a question'));
  const io = {
    stdout,
    stderr,
    readStdin: async () => '',
    interactive: false,
    env,
    now: () => new Date(0),
    monotonicMs: () => 0,
  };
  const code = await main(argv, io, interruption(), { confirm: unasked, text: unasked, password: unasked });
  return { code, out: stdout.text(), err: stderr.text() };
}

async function makeConfig(file = 'cluster.yaml') {
  const hosts = [0, 1, 2].flatMap((n) => ['--host', `etcd-${n}=10.77.0.1${n}`]);
  return keelson('init', `--file=${file}`, '--name', 'lab', ...hosts);
}

function makeVault(path: string): void {
  mkdirSync(join(path, 'runs'), { recursive: true });
  writeFileSync(join(path, 'runs', `${RUN}.jsonl`), '{"version":1,"run":"x"}\n');
}

function bash(command: string | undefined): void {
  execFileSync('bash', ['--norc', '-c', command ?? 'exit 1'], { cwd: '/', env: { PATH: process.env.PATH } });
}

const withRun = { code: 0, out: expect.stringContaining(RUN), err: '' };

describe('a ~ that the shell has left', () => {
  it('is the home directory in every option and argument that is a path', async () => {
    let seen = 0;
    const program = buildProgram(
      async (_load, args, command) => {
        const { args: paths, options } = await typedPaths(command, args, command.optsWithGlobals(), {});
        const found = [...paths, ...Object.values(options)].filter((value) => String(value).endsWith('/x y'));
        expect(new Set(found), command.name()).toEqual(new Set([join(home, 'x y')]));
        seen += found.length;
      },
      { out: () => undefined, err: () => undefined, columns: 80 },
    );
    for (const [command, path] of [
      ['plan', '--out=~/x y'],
      ['kubeconfig', '--out=~/x y'],
      ['apply', '~/x y'],
      ['render', '~/x y'],
    ] as const)
      await program.parseAsync(['--file=~/x y', '--vault=~/x y', '--identity=~/x y', command, path], { from: 'user' });
    expect(seen).toBe(16);
  });

  it('is the home directory for a file that is written, and makes no directory of that name', async () => {
    expect(await makeConfig('~/cluster.yaml')).toMatchObject({ code: 0, err: '' });
    expect([readdirSync(home), readdirSync(work)]).toEqual([['cluster.yaml'], []]);
  });

  it('is the home directory of a vault, and relative paths start at the working folder', async () => {
    await makeConfig();
    makeVault(join(home, 'vaults/lab'));
    makeVault(join(work, 'here'));
    for (const vault of ['~/vaults/lab', 'here', './here'])
      expect(await keelson('runs', `--vault=${vault}`)).toMatchObject(withRun);
    expect(existsSync(join(work, '~'))).toBe(false);
  });

  it('is the home directory of an identity, and for the library', async () => {
    await makeConfig();
    const found = await locate({ file: 'cluster.yaml', vault: '~/v', identity: '~/id.txt' });
    expect(found).toMatchObject({ vaultFolder: join(home, 'v'), identityFile: join(home, 'id.txt') });
    mkdirSync(join(work, '~'));
    writeFileSync(join(work, '~/id.txt'), '');
    const used = `${join(work, '~/id.txt')} is used`;
    expect((await keelson('runs', '--identity=~/id.txt')).err).toContain(used);
    expect((await keelsonWith({ KEELSON_IDENTITY_FILE: '~/id.txt' }, 'runs')).err).toContain(used);
  });
});

describe('a vault in a directory named ~', () => {
  it('goes on being used, until the command that is shown has moved it', async () => {
    await makeConfig();
    makeVault(join(work, "~/it's/lab"));
    const first = await keelson('runs', "--vault=~/it's/lab");
    expect(first.out).toContain(RUN);
    bash(/ Move it: (.*)\n/.exec(first.err)?.[1]);
    expect(existsSync(join(home, "it's/lab/runs"))).toBe(true);
    expect(await keelson('runs', "--vault=~/it's/lab")).toMatchObject(withRun);
  });

  it('is used also where there is one in the home directory, as before, and keelson says so', async () => {
    await makeConfig();
    makeVault(join(work, '~/lab'));
    mkdirSync(join(home, 'lab'));
    const { out, err } = await keelson('runs', '--vault=~/lab');
    expect(out).toContain(RUN);
    expect(err).toContain(`${join(home, 'lab')} also exists, and is ignored`);
    bash(/ To use that one: (.*)\n/.exec(err)?.[1]);
    expect(await keelson('runs', '--vault=~/lab')).toEqual({ code: 0, out: expect.not.stringContaining(RUN), err: '' });
  });
});

it('does not guess the home directory of somebody else, and makes no directory for it', async () => {
  await makeConfig();
  const { code, err } = await keelson('runs', '--vault=~nobody-here/lab');
  expect([code, err]).toEqual([
    1,
    expect.stringContaining('it does not expand ~nobody-here to a user’s home directory'),
  ]);
  makeVault(join(work, '~nobody-here/lab'));
  expect(await keelson('runs', '--vault=~nobody-here/lab')).toMatchObject(withRun);
  renameSync(join(work, 'cluster.yaml'), join(work, '~cluster.yaml'));
  expect(await keelson('runs', '--file=~cluster.yaml')).toMatchObject({ code: 0, err: '' });
});

it('takes the home directory that the system knows where HOME is not set', async () => {
  delete process.env.HOME;
  expect((await keelson('runs', '--file=~/no/such.yaml')).err).toMatch(/ \/[^~]*\/no\/such\.yaml does not exist/);
});
