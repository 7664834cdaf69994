import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { run } from '../../src/cli/testing/run.ts';
import { fetchVault } from '../../src/operations/vault/fetch.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../src/testing/sim/process.ts';
import { emptyVault } from '../../src/testing/sim/vault.ts';
import { runningCluster } from './sim/founded.ts';
import { meanwhile } from './sim/restore.ts';
import { contextOf } from './sim/target.ts';
import { configOf, type Shape, shapeOf, subjectOf } from './sim/world.ts';

// The example's script runs here with the real sh and git. Its `keelson` passes each call to the real commands in this process, which work on simulated clusters.

const shape: Shape = { ...shapeOf('stacked-1+1', 'preinstalled'), changed: ['no timers'] };
let current: SimProcess;

vi.mock('../../src/operations/open/ports.ts', async (original) => ({
  ...(await original()),
  openPorts: async () => ({ ports: current.ports, close: () => {} }),
}));
vi.mock('../../src/host/machines.ts', () => ({
  openMachines: async () => {
    const { get, asked } = contextOf(current, subjectOf(shape)).machines;
    return { get, asked, connect: async () => {}, close: async () => {} };
  },
}));

const example = join(import.meta.dirname, '../../examples/clusters-in-git');
const folder = mkdtempSync(join(tmpdir(), 'keelson-git-'));
const [repository, origin, socket] = [join(folder, 'work'), join(folder, 'origin'), join(folder, 'socket')];
const env = {
  PATH: `${join(folder, 'bin')}:${process.env.PATH}`,
  HOME: folder,
  KEELSON_IDENTITY_FILE: join(folder, 'identity.txt'),
};
const sims = new Map<string, SimCluster>();
const before = process.cwd();

const server = createServer({ allowHalfOpen: true }, (connection) => {
  let request = '';
  connection.on('data', (data) => {
    request += data;
  });
  connection.on('end', () => void keelson(JSON.parse(request)).then((ran) => connection.end(JSON.stringify(ran))));
});

async function keelson(argv: readonly string[]) {
  const cluster = dirname(argv[argv.indexOf('-f') + 1] ?? '');
  // Simulated machines cannot serve a backup. This stands for a drill that fails in the first cluster only.
  if (argv[1] === 'drill') return { code: cluster.endsWith('staging') ? 3 : 0, out: `drilled ${cluster}\n`, err: '' };
  const sim = sims.get(cluster) as SimCluster;
  // Each job begins without the vault's directory. A simulated process knows its machines from the start, so another one fetches first.
  sim.vault = emptyVault();
  await meanwhile(sim, fetchVault(sim.process().ports, 'lab', undefined, new AbortController().signal));
  current = sim.process();
  const ran = await meanwhile(sim, run(argv, { env }));
  current.exit();
  return ran;
}

const CLIENT = `#!${process.execPath}
const connection = require('node:net').connect(${JSON.stringify(socket)}).end(JSON.stringify(process.argv.slice(2)));
require('node:stream/consumers').json(connection).then(({ code, out, err }) => {
  process.stdout.write(out + err);
  process.exitCode = code;
});
`;

function write(file: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text, { mode });
}

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: repository, env, encoding: 'utf8', stdio: 'pipe' });
}

function script(args: string, more: Record<string, string> = {}): Promise<{ code: unknown; said: string }> {
  return new Promise((resolve) => {
    execFile(
      join(example, 'clusters.sh'),
      args.split(' '),
      { cwd: repository, env: { ...env, ...more } },
      (error, out, err) => resolve({ code: error?.code ?? 0, said: `${out}${err}`.replace(/\s+/g, ' ') }),
    );
  });
}

async function ends(code: number, args: string, more: Record<string, string> = {}): Promise<string> {
  const ran = await script(args, more);
  expect(ran.code, ran.said).toBe(code);
  return ran.said;
}

const { spec, ...head } = configOf(shape);

/** Commits and pushes a cluster whose machines are in a file of Terraform. */
function merge(name: string, hosts: readonly object[]): void {
  const own = {
    ...spec,
    disable: ['renewal', 'backups'],
    software: { source: 'preinstalled' },
    hosts: { file: './hosts.json' },
  };
  write(join(repository, 'clusters', name, 'cluster.yaml'), JSON.stringify({ ...head, spec: own }));
  write(
    join(repository, 'clusters', name, 'hosts.json'),
    JSON.stringify({ hosts: { sensitive: false, type: [], value: hosts } }),
  );
  git('add', 'clusters');
  git('commit', '-m', `Change ${name}`);
  git('push', 'origin', 'HEAD:main');
}

const labelled = (room: string) => spec.hosts.map((host) => ({ ...host, labels: { room } }));

beforeAll(async () => {
  write(join(folder, 'bin/keelson'), CLIENT, 0o755);
  write(join(folder, '.gitconfig'), '[user]\nname = pipeline\nemail = pipeline@example.com\n');
  write(env.KEELSON_IDENTITY_FILE, 'The simulated vault needs no identity.\n');
  mkdirSync(repository);
  git('init', '--bare', '--initial-branch=main', origin);
  git('clone', origin, '.');
  for (const name of ['a-staging', 'b-production']) {
    sims.set(`clusters/${name}`, await runningCluster(shape, 1));
    merge(name, spec.hosts);
  }
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  process.chdir(repository);
});

afterAll(() => {
  process.chdir(before);
  server.close();
  rmSync(folder, { recursive: true });
});

it('the pipeline calls the four tasks of the script, which refuses to run without an identity', async () => {
  const jobs = parse(readFileSync(join(example, 'gitlab-ci.yml'), 'utf8'));
  for (const task of ['plan', 'apply', 'drift', 'drill'])
    expect(jobs[task].script.at(-1)).toMatch(`./clusters.sh ${task}`);
  expect(await ends(1, 'apply', { KEELSON_IDENTITY_FILE: join(folder, 'none') })).toContain('must name the file');
});

it('clusters whose machines have moved into a file have no drift', async () => {
  expect((await ends(0, 'drift')).match(/== \S+/g)).toEqual(['== a-staging', '== b-production']);
});

it('a merged change is drift until its saved plan is applied, and the job pushes nothing', async () => {
  merge('a-staging', labelled('one'));
  await ends(2, 'drift');
  expect(await ends(0, 'plan')).toContain('room');
  expect(existsSync('plans/a-staging.html')).toBe(true);
  await ends(0, 'apply');
  expect(git('-C', origin, 'log', '--format=%s', '-1')).toBe('Change a-staging\n');
  await ends(0, 'drift a-staging');
});

it('a failed drill fails the job, and the other clusters are drilled too', async () => {
  expect(await ends(3, 'drill')).toContain('drilled clusters/b-production');
});

it('a plan is not applied after another change, and the next cluster is left alone', async () => {
  await ends(0, 'plan a-staging');
  merge('a-staging', labelled('two'));
  const said = await ends(1, 'apply');
  expect(said).toContain('plan.stale');
  expect(said).not.toContain('b-production');
});

it('an empty hosts file is an error that takes precedence over drift, and leaves no plan', async () => {
  merge('b-production', []);
  expect(await ends(1, 'drift')).toMatch(/b-production\/hosts\.json:1:\d+: spec\.hosts: lists no machine/);
  await ends(1, 'plan b-production');
  expect(existsSync('plans/b-production.plan')).toBe(false);
});

it('a machine that is missing from the hosts file leaves only if it is named', async () => {
  merge('b-production', spec.hosts.slice(0, 1));
  const sim = sims.get('clusters/b-production') as SimCluster;
  sim.reconfigure({ ...head, spec: { ...spec, hosts: spec.hosts.slice(0, 1) } });
  expect(await ends(0, 'plan b-production')).toContain('worker-0');
  const { code, said } = await script('apply b-production');
  expect(code).not.toBe(0);
  expect(said).toMatch(/because clusters\/b-production\/hosts.json does not list it .* --remove worker-0/);
  await ends(0, 'apply b-production', { REMOVE: 'worker-0' });
});
