import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { readFinished } from '../lab/bundle/manifest.ts';
import { sweepAbandoned } from '../lab/cleanup.ts';
import { describeError } from '../lab/errors.ts';
import { ensureLab, installPrerequisites, type Lab, listLabs, removeLab } from '../lab/index.ts';
import { cacheDirectory } from '../lab/paths.ts';
import { readBundle } from '../lab/software-layer.ts';
import { locate } from '../src/operations/open/context.ts';
import { chooseDemo, type Demo, demos } from './demo/demos.ts';
import { spaceProblem } from './demo/disk-space.ts';
import { makeEtcdSet } from './demo/etcd-set.ts';
import { writeAndReadKeys } from './demo/keys.ts';
import { copyExamples, linkTo, placesOf, removePlaces, variablesOf, writeShell } from './demo/places.ts';
import { bundleFor, softwareFor } from './demo/software.ts';
import { whatNext } from './demo/what-next.ts';
import { keelson } from './lib/keelson.ts';
import { describeMissing } from './lib/lab-computer.ts';
import { describeChoice } from './lib/software.ts';

// `make demo` and `make demo-down`. Everything is kept outside of the checkout, so that any checkout can go on with the demo.

const root = join(import.meta.dirname, '..');
const started = performance.now();

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function head(line: string): void {
  say(`\n== ${line}  [${((performance.now() - started) / 1000).toFixed(0)} s]`);
}

async function up(demo: Demo, software: string, args: readonly string[]): Promise<number> {
  const bundle = await prepare(demo, software, args);
  if (bundle === null) return 1;

  const many = inWords(demo.machines.length);
  const debian =
    demo.content === 'etcd' ? 'nothing else' : 'haproxy and keepalived beside them, which nobody has configured';
  head(`${many.charAt(0).toUpperCase()}${many.slice(1)} bare machines: Debian with systemd and sshd, ${debian}`);
  const lab = await machines(demo, (await readBundle(bundle)).kubernetesVersion);
  const places = placesOf(demo);
  linkTo(bundle, places.bundle);
  linkTo(lab.identityFile, places.sshKey);
  writeShell(root, places.shell, variablesOf(demo));
  for (const { name, address } of lab.machines()) indented(`${name}  ${address}`);

  head(`From bare machines to ${demo.becomes}`);
  for (const args of [['hosts', 'trust', '--accept-new-keys'], ['apply', '--yes'], ['status']]) {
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

/** Prepares this computer for lab machines, and returns the directory of their bundle. Returns null after it has said why the demo cannot run. */
async function prepare(demo: Demo, software: string, args: readonly string[]): Promise<string | null> {
  const places = placesOf(demo);
  const hasMachines = listLabs().some(({ name }) => name === demo.name);
  const choice = await softwareFor(demo, software);
  const present = hasMachines && existsSync(places.vault) ? await readFinished(places.bundle) : undefined;
  if (present === undefined) say(describeChoice(choice));
  else say(`Kubernetes ${present.kubernetesVersion}, because this demo has it already ("make demo-down" removes it)`);

  head('The software for the machines');
  const tooFull = spaceProblem({ demo, software: choice.software, cache: cacheDirectory(), hasMachines });
  const problems = tooFull === null ? describeMissing(await installPrerequisites(indented)) : [tooFull];
  if (problems.length > 0) {
    say('The demo cannot run here:');
    for (const line of problems) indented(line);
    say('"make tour" shows keelson on simulated machines, and runs anywhere.');
    return null;
  }
  const bundle = present
    ? realpathSync(places.bundle)
    : await bundleFor(root, demo, choice, { args, progress: indented });
  indented(`bundle: ${bundle}`);
  return bundle;
}

function inWords(number: number): string {
  return ['no', 'one', 'two', 'three', 'four', 'five', 'six'][number] ?? String(number);
}

/**
 * Returns the lab, with all machines that the demo's own cluster.yaml lists. Machines and vault belong together: when one of them is gone, the other is of no use
 * and is removed, and the demo begins with the example again.
 */
async function machines(demo: Demo, version: string): Promise<Lab> {
  const { vault, config: file } = placesOf(demo);
  const isThere = listLabs().some(({ name }) => name === demo.name);
  if (isThere) copyExamples(root, demo, version);
  if (!isThere || !existsSync(vault)) {
    if (isThere) indented('its vault is gone, so the machines are created again');
    await removeLab(demo.name);
    removePlaces(demo);
    copyExamples(root, demo, version);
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
  if (chosen.is === 'demo') return up(chosen.demo, software, args);
  say(chosen.why);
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
