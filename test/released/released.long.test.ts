import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { armor, Decrypter } from 'age-encryption';
import { afterAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { interruption } from '../../src/cli/interruption.ts';
import { recorder } from '../../src/cli/io.ts';
import { main } from '../../src/cli/main.ts';
import { parseEtcdCluster } from '../../src/config/parse.ts';
import { paths } from '../../src/desired/paths.ts';
import { etcdSetObjects } from '../../src/etcd-cluster/render/index.ts';
import { hostId } from '../../src/model/ids.ts';
import { publicHalvesIn } from '../../src/model/trusted.ts';
import { readSavedPlan } from '../../src/operations/run/saved-plan.ts';
import { countsForLock } from '../../src/ports/lock-roles.ts';
import { yamlText } from '../../src/render/yaml.ts';
import { checkMade } from '../../src/testing/sim/invariants.ts';
import { expectGolden } from '../golden.ts';
import { memoryFolder } from '../memory-folder.ts';
import { describeApplied } from '../scenarios/sim/apply.ts';
import { applyStored, fetchStored, pausedRotations, planStored } from './apply-stored.ts';
import { readMachines } from './machines-file.ts';
import { openStoredCluster, type StoredCluster, storedIn } from './stored-cluster.ts';

/** The kinds of step that today's plans have for clusters of older versions, under the sentence of CHANGELOG.md that announces them. */
type Announced = Readonly<Record<string, readonly string[]>>;

const DNS_SIZED: Announced = { 'CoreDNS grows with the cluster, and gets a disruption budget': ['dns-sized'] };
const TIMERS: Announced = {
  'Every cluster renews its certificates, and keeps backups on its etcd machines': [
    'upkeep-schedule',
    'kubelet-serving',
    'vault-copied',
    'packages',
    'backup-schedule',
  ],
};
const CARRIED: Announced = { 'The machines get a sealed copy of the vault': ['vault-stored'] };
const SINCE_0_3: Announced = { ...TIMERS, ...CARRIED };

/** The goldens have each cluster's exact steps. */
const announced: Readonly<Record<string, Announced>> = {
  c6ae39d: { ...SINCE_0_3, ...DNS_SIZED },
  e65270f9: {
    ...SINCE_0_3,
    ...DNS_SIZED,
    'Only root can read the systemd drop-in of a proxy with a password': ['machine-proxy'],
  },
  // `rotate` has the steps of this sentence, not `apply`.
  ae86eed2: { ...SINCE_0_3, 'The pod network restarts when a new service account key signs': [] },
  caff0fb0: SINCE_0_3,
  '0.2.0': SINCE_0_3,
  '0.3.0': SINCE_0_3,
};

const releases = Object.keys(announced);
const recorded = releases.flatMap((release) =>
  readdirSync(join(import.meta.dirname, release)).map((cluster) => ({ release, cluster })),
);
const withFile = (name: string) =>
  recorded.filter(({ release, cluster }) => existsSync(join(import.meta.dirname, release, cluster, name)));
const clusters = withFile('cluster.yaml');
const whole = clusters.filter(({ cluster }) => !cluster.startsWith('half-'));
const halfMade = clusters.filter((one) => !whole.includes(one));
const paused = clusters.flatMap((one) => {
  const intent = pausedRotations[one.cluster];
  return intent === undefined ? [] : [{ ...one, intent }];
});
/** Between them, these have every kind of record. */
const newest = whole.filter(
  ({ release, cluster }) => release === '0.3.0' && /^(adopted|external|kept|paused-.*|trial)$/.test(cluster),
);
const changed = withFile('changed.plan.json');

const OF_ONE_DIRECTORY = ['README.txt', 'known_hosts'];

const folder = mkdtempSync(join(memoryFolder, 'keelson-released-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** A copy, which may be changed. */
function copyOf({ release, cluster }: { release: string; cluster: string }): string {
  const copy = mkdtempSync(join(folder, `${cluster}-`));
  cpSync(join(import.meta.dirname, release, cluster), copy, { recursive: true });
  return copy;
}

/** Its machines go on from where they were. */
async function opened(copy: string): Promise<StoredCluster> {
  const machines = readMachines(copy);
  const stored = await openStoredCluster(copy, machines);
  stored.sim.startClients();
  await stored.sim.clock.advance(15_000);
  return stored;
}

async function stepsOf(stored: StoredCluster, file = 'cluster.yaml'): Promise<readonly string[]> {
  const result = await planStored(stored, file);
  if (!result.ok) return result.refusals.map(({ code, message }) => `${code}: ${message}`);
  return result.plan.steps.map(({ kind, on }) => `${kind} on ${on}`);
}

/** Expects that the directory has a serial, and that exactly the machines of the lock have its version. */
async function expectCarried({ sim, open }: StoredCluster): Promise<void> {
  await using context = await open('cluster.yaml');
  const { known, files } = await context.ports.vaultCache.state();
  expect([files, known?.mark.serial]).toEqual(['stored', expect.any(Number)]);
  for (const { name, roles } of context.subject.config.spec.hosts) {
    const copy = sim.machines.get(hostId(name))?.files.get(paths.vaultCopy)?.content;
    expect([name, copy]).toEqual([name, countsForLock(roles) ? known?.text : undefined]);
  }
}

/** Returns the files of a vault by name, without those that belong to one directory. */
function recordsIn(copy: string): Record<string, string> {
  const entries = readdirSync(join(copy, 'vault'), { withFileTypes: true }).filter((entry) => entry.isFile());
  const names = entries.map(({ name }) => name).filter((name) => !OF_ONE_DIRECTORY.includes(name));
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(copy, 'vault', name), 'utf8')]));
}

it('every release that was recorded is looked at', () => {
  const there = readdirSync(import.meta.dirname, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  const names = there.map(({ name }) => name).filter((name) => name !== 'to-record' && name !== '__golden__');
  expect(names.sort()).toEqual(releases.toSorted());
});

it.each(releases)('%s: the changelog announces its new steps under a later version', (release) => {
  const changelog = readFileSync(join(import.meta.dirname, '../../CHANGELOG.md'), 'utf8');
  const [later, own] = changelog.split(new RegExp(`^## .*${release}`, 'm'));
  expect(own).toBeDefined();
  for (const sentence of Object.keys(announced[release] ?? {})) expect(later).toContain(sentence);
});

it.each(whole)('$release, $cluster: nothing is to be done but what the changelog announces', async (one) => {
  const stored = await opened(copyOf(one));
  const result = await planStored(stored, 'cluster.yaml');
  const { steps } = result.ok ? result.plan : expect.fail(JSON.stringify(result.refusals));
  const lines = steps.map(({ kind, on }) => `${kind} on ${on}\n`);
  expectGolden(import.meta.dirname, `${one.release}-${one.cluster}-plan`, lines.join(''));
  const kinds = Object.values(announced[one.release] ?? {}).flat();
  expect(steps.filter(({ kind, risk }) => risk !== 'safe' || !kinds.includes(kind))).toEqual([]);
  const summaries = steps.flatMap(({ kind, changes }) =>
    kind === 'machine-proxy' ? [] : changes.map(({ summary }) => summary),
  );
  expect(summaries.filter((summary) => summary.startsWith('restart'))).toEqual([]);
  expect(lines).toContain('vault-stored on the operator\n');
  expect(describeApplied(await applyStored(stored, 'cluster.yaml'))).toBe('done');
  await expectCarried(stored);
  expect(await stepsOf(stored)).toEqual([]);
});

it.each(newest)('$release, $cluster: an empty directory fetches the whole vault from the machines', async (one) => {
  const [first, second] = [copyOf(one), copyOf(one)];
  const stored = await opened(first);
  expect(describeApplied(await applyStored(stored, 'cluster.yaml'))).toBe('done');
  rmSync(join(second, 'vault'), { recursive: true });
  const other = storedIn(second, stored.sim);
  expect(await fetchStored(other)).toEqual({ isChanged: true });
  expect(recordsIn(second)).toEqual(recordsIn(first));
  expect(await stepsOf(other)).toEqual([]);
});

it.each(changed)('$release, $cluster: a saved plan runs, unless today’s plan has further steps', async (one) => {
  const copy = copyOf(one);
  const stored = await opened(copy);
  const approved = await readSavedPlan(join(copy, 'changed.plan.json'));
  expect(approved.steps).not.toEqual([]);
  const saved = approved.steps.map(({ kind, on }) => `${kind} on ${on}`);
  const today = await stepsOf(stored, 'changed.yaml');
  expect(today).toEqual(expect.arrayContaining(saved));
  const isStale = today.some((step) => !saved.includes(step));
  const applied = describeApplied(await applyStored(stored, 'changed.yaml', { approved }));
  expect(applied).toMatch(isStale ? /^plan\.stale/ : /^done$/);
  if (isStale) expect(describeApplied(await applyStored(stored, 'changed.yaml'))).toBe('done');
  expect(await stepsOf(stored, 'changed.yaml')).toEqual([]);
  expect([...stored.sim.check(), ...checkMade(stored.sim)]).toEqual([]);
});

it.each(halfMade)('$release, $cluster: what was interrupted goes on to its end', async (one) => {
  const stored = await opened(copyOf(one));
  expectGolden(import.meta.dirname, `${one.release}-${one.cluster}-plan`, `${(await stepsOf(stored)).join('\n')}\n`);
  expect(describeApplied(await applyStored(stored, 'cluster.yaml'))).toBe('done');
  await expectCarried(stored);
  expect(await stepsOf(stored)).toEqual([]);
  expect([...stored.sim.check(), ...checkMade(stored.sim)]).toEqual([]);
});

it.each(paused)('$release, $cluster: the paused rotation goes on with its last pass', async ({ intent, ...one }) => {
  const stored = await opened(copyOf(one));
  const { sim } = stored;
  const trusted = async (): Promise<readonly (readonly string[])[]> => {
    await using context = await stored.open('cluster.yaml');
    const vault = await context.ports.vault.read();
    if (vault.is !== 'open') throw new Error(`the vault is ${vault.is}`);
    return (intent.keys?.map((name) => vault.clusterKeys.get(name)) ?? [vault.caCertificate]).map((text) =>
      publicHalvesIn(text ?? ''),
    );
  };
  const envelopes = () => new Set(sim.kube.stores().flatMap((store) => [...store.envelopes('ConfigMap').values()]));
  const [before, encrypted] = [await trusted(), envelopes()];
  expect(before.map(({ length }) => length)).toEqual(before.map(() => 2));
  // "The pod network restarts when a new service account key signs": that completes the second pass first.
  if (one.release === 'ae86eed2' && intent.keys?.includes('service-account'))
    expect(describeApplied(await applyStored(stored, 'cluster.yaml', { intent }))).toBe('done');
  expect(describeApplied(await applyStored(stored, 'cluster.yaml', { intent }))).toBe('done');
  expect(await trusted()).toEqual(before.map(([next]) => [next]));
  expect(envelopes()).toEqual(encrypted);
  expect(encrypted).not.toContain('');
  expect(await stepsOf(stored)).toEqual([]);
  expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
});

it.each(clusters)('$release, $cluster: the vault tells what was written into it', async (one) => {
  const copy = copyOf(one);
  await using context = await (await openStoredCluster(copy)).open('cluster.yaml');
  const state = await context.ports.vault.read();
  const { inventory = null, told = null, drill = null } = state.is === 'open' ? state : {};
  expect({ inventory, told, drill }).toEqual({
    drill: Object(written(copy, 'drill.json')).drill ?? null,
    inventory: written(copy, 'inventory.json'),
    told: written(copy, 'told.json'),
  });
});

it.each(clusters)('$release, $cluster: its runs are listed and shown', async (one) => {
  const copy = copyOf(one);
  const shown = [await keelson(copy, 'runs')];
  for (const name of readdirSync(join(copy, 'vault', 'runs')).sort())
    shown.push(await keelson(copy, 'runs', 'show', name.replace('.jsonl', ''), '--verbose'));
  expectGolden(import.meta.dirname, `${one.release}-${one.cluster}-runs`, shown.join('\n'));
});

it.each(withFile('lab.backup'))('$release, $cluster: its backup is whole, and opens', async (one) => {
  const copy = copyOf(one);
  const [file, out] = [join(copy, 'lab.backup'), join(copy, 'opened')];
  const identity = ['--identity', join(copy, 'identity.txt')];
  expect(await keelson(copy, 'backup', 'verify', file, ...identity)).toContain('is whole');
  await keelson(copy, 'backup', 'open', file, '--to', out, ...identity);
  expect(readFileSync(join(out, 'cluster.yaml'), 'utf8')).toBe(readFileSync(join(copy, 'cluster.yaml'), 'utf8'));
});

it.each(withFile('lab-before-adoption.backup'))('$release, $cluster: its backup of format 2 opens', async (one) => {
  const copy = copyOf(one);
  const [file, out] = [join(copy, 'lab-before-adoption.backup'), join(copy, 'opened')];
  const identity = ['--identity', join(copy, 'identity.txt')];
  expect(await keelson(copy, 'backup', 'verify', file, ...identity)).toContain('is whole');
  await keelson(copy, 'backup', 'open', file, '--to', out, ...identity);
  expect(JSON.parse(readFileSync(join(out, 'backup.json'), 'utf8'))).toMatchObject({ version: 2 });
  const ca = readFileSync(join(out, 'machines/cp-0/etc/kubernetes/pki/ca.crt'), 'utf8');
  expect(ca).toBe(readFileSync(join(copy, 'vault/kubernetes-ca.crt'), 'utf8'));
});

it.each([
  ['caff0fb0/stacked', 1],
  ['caff0fb0/paused-keys', 2],
  ['caff0fb0/adopted', 3],
  ['0.2.0/stacked', 1],
  ['0.2.0/company-ca', 4],
])('%s has a cluster.age of format %i', async (cluster, version) => {
  const read = (name: string): string => readFileSync(join(import.meta.dirname, cluster, name), 'utf8');
  const age = new Decrypter();
  age.addIdentity(read('identity.txt').replace(/^#.*/gm, '').trim());
  expect(JSON.parse(await age.decrypt(armor.decode(read('vault/cluster.age')), 'text'))).toMatchObject({ version });
});

it.each(withFile('manifests'))('$release, $cluster: no pod of its etcd is restarted', async (one) => {
  const copy = copyOf(one);
  const parsed = parseEtcdCluster(readFileSync(join(copy, 'etcd.yaml'), 'utf8'), 'etcd.yaml');
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const today = etcdSetObjects(parsed.config).find(({ kind }) => kind === 'StatefulSet');
  const [name = ''] = readdirSync(join(copy, 'manifests')).filter((file) => file.includes('-statefulset-'));
  const before = parse(readFileSync(join(copy, 'manifests', name), 'utf8'));
  expect(parse(yamlText(today)).spec.template).toEqual(before.spec.template);
});

/** A record of the vault without its head, which names its kind and version. */
function written(copy: string, name: string): unknown {
  const file = join(copy, 'vault', name);
  if (!existsSync(file)) return null;
  const { keelson: _kind, version: _version, ...content } = JSON.parse(readFileSync(file, 'utf8'));
  return content;
}

async function keelson(copy: string, ...argv: readonly string[]): Promise<string> {
  const [stdout, stderr] = [recorder(), recorder()];
  const io = { stdout, stderr, readStdin: async () => '', interactive: false, env: {}, now: () => new Date(0) };
  const noQuestion = () => Promise.reject(new Error('a question'));
  const code = await main(
    [...argv, '-f', join(copy, 'cluster.yaml'), '--vault', join(copy, 'vault')],
    { ...io, monotonicMs: () => 0 },
    interruption(),
    { confirm: noQuestion, text: noQuestion, password: noQuestion },
  );
  expect({ code, error: stderr.text() }).toEqual({ code: 0, error: '' });
  return `$ keelson ${argv.join(' ')}\n${stdout.text()}`;
}
