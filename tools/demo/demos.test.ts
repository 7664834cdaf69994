import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parseConfig } from '../../src/config/parse.ts';
import { DEFAULT_VERSION } from '../../src/model/kubernetes/minors.ts';
import { locate } from '../../src/operations/open/context.ts';
import { factCache } from '../../src/operations/open/fact-cache.ts';
import { chooseDemo, demos } from './demos.ts';
import { spaceProblem } from './disk-space.ts';
import { copyExamples, placesOf, removePlaces } from './places.ts';
import { whatNext } from './what-next.ts';

const root = join(import.meta.dirname, '../..');

describe.each(demos.map((demo) => ({ name: demo.name, demo })))('the demo $name', ({ demo }) => {
  it('has the machines and places of its configuration', () => {
    const parsed = parseConfig(readFileSync(join(root, demo.configFile), 'utf8'), demo.configFile);
    if (!parsed.ok) throw new Error('refused');
    const { spec } = parsed.config;
    expect(spec.hosts.map(({ name, address }) => ({ name, address }))).toEqual(demo.machines);
    // The machines share this computer's disk, whose free share says nothing about the space that is left.
    if (demo.content === 'cluster')
      expect(spec.kubelet.evictionHard).toEqual({ 'nodefs.available': '1Gi', 'imagefs.available': '1Gi' });
    const places = placesOf(demo, '~');
    expect([spec.software.bundle, spec.ssh.identityFile]).toEqual([places.bundle, places.sshKey]);
  });

  it('works on copies of its examples, which may be edited, and begins with the examples again when it was removed', async () => {
    const home = mkdtempSync(join(tmpdir(), 'keelson-demo-'));
    const { folder, config, vault } = placesOf(demo, home);
    const example = readFileSync(join(root, demo.configFile), 'utf8');
    try {
      mkdirSync(join(folder, 'vault'), { recursive: true });
      copyExamples(root, demo, 'v1.34.3', home);
      expect(readFileSync(config, 'utf8')).toContain('kubernetesVersion: v1.34.3');
      // Where `keelson` looks without --vault, also for the vault of a demo of before.
      expect(await locate({ file: config })).toMatchObject({ vaultFolder: vault });
      expect(existsSync(vault)).toBe(true);
      writeFileSync(config, `${example}# edited\n`);
      copyExamples(root, demo, DEFAULT_VERSION, home);
      expect(readFileSync(config, 'utf8')).toBe(`${example}# edited\n`);
      removePlaces(demo, { env: {}, home });
      copyExamples(root, demo, DEFAULT_VERSION, home);
      expect(readFileSync(config, 'utf8')).toBe(example);
    } finally {
      rmSync(home, { recursive: true });
    }
  });
});

it('a demo that is removed leaves nothing in the cache, and other clusters theirs', async () => {
  const home = mkdtempSync(join(tmpdir(), 'keelson-demo-'));
  const from = { env: {}, home };
  const [own, other] = [placesOf({ name: 'demo' }, home).vault, '/another/vault'].map((vault) =>
    factCache(vault, from),
  );
  try {
    await own?.write('facts');
    await other?.write('facts');
    removePlaces({ name: 'demo' }, from);
    expect([await own?.read(), await other?.read()]).toEqual([null, 'facts']);
  } finally {
    rmSync(home, { recursive: true });
  }
});

describe('TOPOLOGY', () => {
  it.each([
    ['', 'demo-stacked'],
    ['etcd', 'demo'],
    ['stacked', 'demo-stacked'],
    ['external-full', 'demo-external-full'],
    ['statefulset', 'demo-statefulset'],
  ])('%j is the demo %s', (topology, name) => {
    expect(chooseDemo(topology)).toMatchObject({ is: 'demo', demo: { name } });
  });

  it('shares neither names nor networks', () => {
    expect(new Set(demos.map(({ name }) => name)).size).toBe(demos.length);
    const networks = demos.map(({ machines }) => machines[0]?.address.replace(/\.\d+$/, ''));
    expect(new Set(networks).size).toBe(demos.length);
  });

  it('is refused when it is none of them, which are named', () => {
    const chosen = chooseDemo('stakced');
    expect(chosen).toMatchObject({
      is: 'refused',
      why: expect.stringMatching(/stacked, TOPOLOGY=external-full and TOPOLOGY=statefulset/),
    });
  });
});

describe('what to try next', () => {
  it.each(demos)('names machines of the demo $name alone', (demo) => {
    const text = whatNext('/keelson', demo);
    const named = [...text.matchAll(/(?:ssh|fault) (\S+) (\S+)/g)].map(([, lab, machine]) => ({ lab, machine }));
    expect(named.length).toBeGreaterThan(1);
    for (const { lab, machine } of named) {
      expect(lab).toBe(demo.name);
      expect(demo.machines.map(({ name }) => name)).toContain(machine);
    }
  });

  it.each(demos)('can be pasted twice with the demo $name: files are written to its own directory', (demo) => {
    const { folder } = placesOf(demo);
    const written = [...whatNext('/keelson', demo).matchAll(/^.* --out (\S+)/gm)];
    expect(written.length).toBe(demo.etcdFile === undefined ? 1 : 0);
    for (const [line, path] of written) {
      expect(path?.startsWith(`${folder}/`)).toBe(true);
      // A backup that is there already is refused without it.
      expect(line.includes('backup create')).toBe(line.includes('--force'));
    }
  });
});

it('the demo needs disk space only for what it still has to make', () => {
  const home = mkdtempSync(join(tmpdir(), 'keelson-demo-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const chosen = chooseDemo('stacked');
  if (chosen.is !== 'demo') throw new Error(chosen.why);
  const start = { demo: chosen.demo, software: 'source', cache: join(home, 'cache'), hasMachines: false } as const;
  const GiB = 2 ** 30;
  expect(spaceProblem(start, 10 * GiB)).toBe(
    `The demo needs about 17 GiB in ${start.cache}, but only 10 GiB are free. Free some disk space, and run it again.`,
  );
  expect(spaceProblem(start, 39 * GiB)).toBeNull();
  expect(() => spaceProblem(start)).not.toThrow();
  const bundle = join(start.cache, 'bundles/v1.36.3-amd64-cluster-0');
  mkdirSync(bundle, { recursive: true });
  writeFileSync(join(bundle, 'bundle.json'), '{}');
  expect(spaceProblem(start, 10 * GiB)).toBeNull();
  expect(spaceProblem(start, 2 * GiB)).toContain('about 9 GiB');
  expect(spaceProblem({ ...start, hasMachines: true }, 2 * GiB)).toBeNull();
});
