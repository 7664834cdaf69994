import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { sweepAbandoned } from '../lab/cleanup.ts';
import { describeError } from '../lab/errors.ts';
import { ensureLab, installPrerequisites, type Lab, listLabs, removeLab } from '../lab/index.ts';
import { cacheDirectory } from '../lab/paths.ts';
import { locate } from '../src/operations/open/context.ts';
import { chooseDemo, type Demo, demos } from './demo/demos.ts';
import { spaceProblem } from './demo/disk-space.ts';
import { makeEtcdSet } from './demo/etcd-set.ts';
import { keelson } from './demo/keelson.ts';
import { writeAndReadKeys } from './demo/keys.ts';
import { copyExamples, linkTo, placesOf, removePlaces, variablesOf, writeShell } from './demo/places.ts';
import { bundleOfReleases, chooseSoftware, type Software } from './demo/software.ts';
import { whatNext } from './demo/what-next.ts';
import { describeMissing, prepareLabComputer } from './lib/lab-computer.ts';

// `make demo` and `make demo-down`. Everything is kept outside of the checkout, so that any checkout can go on with the demo.

const root = join(import.meta.dirname, '..');
const started = performance.now();

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function head(line: string): void {
  say(`\n== ${line}  [${((performance.now() - started) / 1000).toFixed(0)} s]`);
}

async function up(demo: Demo, software: Software, args: readonly string[]): Promise<number> {
  const many = inWords(demo.machines.length);
  const debian =
    demo.content === 'etcd' ? 'nothing else' : 'haproxy and keepalived beside them, which nobody has configured';
  head(`What this computer needs for ${many} lab machines`);
  const hasMachines = listLabs().some(({ name }) => name === demo.name);
  const tooFull = spaceProblem({ demo, software, cache: cacheDirectory(), hasMachines });
  if (tooFull !== null) {
    say(tooFull);
    return 1;
  }
  const bundle = await bundleFor(demo, software, args);
  if (typeof bundle === 'number') return bundle;
  indented(`bundle: ${bundle}`);

  head(`${many.charAt(0).toUpperCase()}${many.slice(1)} bare machines: Debian with systemd and sshd, ${debian}`);
  const lab = await machines(demo);
  const places = placesOf(demo);
  linkTo(bundle, places.bundle);
  linkTo(lab.identityFile, places.sshKey);
  writeShell(root, places.shell, variablesOf(demo));
  for (const { name, address } of lab.machines()) indented(`${name}  ${address}`);

  head(`From bare machines to ${demo.becomes}`);
  for (const args of [['hosts', 'trust', '--yes'], ['apply', '--yes'], ['status']]) {
    const code = await keelson(root, args, variablesOf(demo));
    if (code !== 0) {
      say(
        `\n"keelson ${args.join(' ')}" ended with exit code ${code}. The same "make" goes on from here; "make demo-down" removes all.`,
      );
      return code;
    }
  }

  if (demo.content === 'etcd') {
    head('One key through each member');
    await writeAndReadKeys(demo, indented);
  }
  if (demo.etcdFile !== undefined) {
    head('An etcd of pods on these machines, with certificates from cert-manager');
    const code = await makeEtcdSet(root, demo, lab);
    if (code !== 0) return code;
  }
  head('Done');
  say(whatNext(root, demo));
  return 0;
}

/** Makes this computer fit for lab machines, and returns the directory of their bundle, or the exit code. */
async function bundleFor(demo: Demo, software: Software, args: readonly string[]): Promise<string | number> {
  const fromReleases = software === 'releases';
  const missing = fromReleases ? await installPrerequisites(indented) : [];
  const computer = fromReleases ? null : await prepareLabComputer(indented, demo.content);
  if (computer?.is === 'ready') return computer.bundle.dir;
  const lacking = computer?.missing ?? missing;
  if (lacking.length === 0) return bundleOfReleases(root, demo.content, args);
  say('The demo cannot run here:');
  for (const line of describeMissing(lacking)) indented(line);
  say('What runs here: make check, which needs no machines.');
  return 1;
}

function inWords(number: number): string {
  return ['no', 'one', 'two', 'three', 'four', 'five', 'six'][number] ?? String(number);
}

/**
 * Returns the lab, with all machines that the demo's own cluster.yaml lists. Machines and vault belong together: when one of them is gone, the other is of no use
 * and is removed, and the demo begins with the example again.
 */
async function machines(demo: Demo): Promise<Lab> {
  const { vault, config: file } = placesOf(demo);
  const isThere = listLabs().some(({ name }) => name === demo.name);
  if (isThere) copyExamples(root, demo);
  if (!isThere || !existsSync(vault)) {
    if (isThere) indented('its vault is gone, so the machines are created again');
    await removeLab(demo.name);
    removePlaces(demo);
    copyExamples(root, demo);
  }
  const { config } = await locate({ file });
  const listed = config.spec.hosts.map(({ name, address }) => ({ name, address }));
  return await ensureLab({ name: demo.name, machines: listed, keep: true, progress: indented });
}

function indented(line: string): void {
  say(`   ${line}`);
}

async function down(): Promise<number> {
  let existed = false;
  for (const demo of demos) {
    existed = (await removeLab(demo.name)) || existed;
    removePlaces(demo);
  }
  await sweepAbandoned(undefined, say);
  say(existed ? 'The demo is removed. The bundle stays in the cache for the next one.' : 'There was no demo.');
  return 0;
}

function upOrRefuse(topology: string, software: string, args: readonly string[]): Promise<number> | number {
  const chosen = chooseDemo(topology);
  const from = chosen.is === 'demo' ? chooseSoftware(software, chosen.demo) : chosen;
  if (chosen.is === 'demo' && from.is === 'software') return up(chosen.demo, from.software, args);
  if (from.is === 'refused') say(from.why);
  return 1;
}

try {
  const [command, topology = '', software = '', ...args] = process.argv.slice(2);
  if (command !== 'up' && command !== 'down')
    throw new Error('usage: tools/demo.ts up [TOPOLOGY [SOFTWARE [ARGUMENTS]]] | down');
  process.exitCode = command === 'up' ? await upOrRefuse(topology, software, args) : await down();
} catch (error) {
  process.stderr.write(`demo: ${describeError(error)}\n`);
  process.exitCode = 1;
}
