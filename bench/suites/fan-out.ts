import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { writeConfig } from '../contenders/keelson.ts';
import { cleanEnvironment } from '../contenders/types.ts';
import { fleets } from '../lib/fleets.ts';
import { type MeasuredCommand, measure, mustSucceed } from '../lib/measured.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { libraryPlan, parseLibraryPlan } from './library-plan.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, Case, Suite } from './types.ts';

/** The number of logins at a time. keelson allows itself as many, so that a default sshd takes them all. */
const AT_A_TIME = 8;
/** The file with what keelson asks a host, as a script. */
const QUESTIONS = 'questions';
const TIMEOUT_MS = 600_000;
/** For benchmarks of networks (RFC 2544), and so on no real one. */
const NETWORK = '198.18';

/**
 * Measures the facts and the plan of clusters of up to a thousand hosts. All are addresses of one machine's sshd, with its default MaxStartups. As they have one
 * machine-id, the plan ends with a refusal. `xargs` and ssh ask the same questions in the same number of connections at a time.
 */
export const fanOutSuite: Suite = {
  name: 'fan-out',
  run: async (bench) => {
    await using site = await createSite({ ...bench, name: 'bench-many', machines: ['many'] });
    await using bare = await createSite({ ...bench, name: 'bench-bare', machines: ['many'], bare: true });
    const onSite = await addAddresses(site);
    const onBare = await addAddresses(bare);
    writeConfig(bare, bench.kubernetesVersion, {}, onBare.slice(0, 10));
    const recorded = await measure(libraryPlan(bare, join(bare.folder, QUESTIONS)), { ...slow(bench), name: 'record' });
    mustSucceed(recorded, 'the plan that records the questions');
    const cases: Case[] = [{ name: 'keelson-facts-100', run: plan(site, onSite.slice(0, 100), bench) }];
    for (const size of fleets) {
      const addresses = onBare.slice(0, size);
      cases.push({ name: `keelson-${size}`, run: plan(bare, addresses, bench) });
      cases.push({ name: `xargs-${size}`, run: () => measured(xargs(bare, addresses), bare, slow(bench)) });
    }
    // A round takes several minutes, and the plan that has recorded the questions has warmed the caches.
    await runRounds('fan-out', cases, bench, Math.ceil(bench.rounds / 4), 1);
  },
};

const slow = (bench: Bench) => ({ signal: bench.signal, timeoutMs: TIMEOUT_MS });

function plan(site: Site, addresses: readonly string[], bench: Bench): Case['run'] {
  return async () => {
    writeConfig(site, bench.kubernetesVersion, {}, addresses);
    await settle(site.lab.name);
    return measured(libraryPlan(site), site, slow(bench), parseLibraryPlan);
  };
}

/** Gives the site's machine an address for each host, and records its keys for all of them. */
export async function addAddresses(site: Site): Promise<string[]> {
  const [machine] = site.machines;
  if (machine === undefined) throw new Error('the lab has no machine');
  const part = machine.address.split('.')[2];
  // Each lab has a thousand addresses of its own, behind its own bridge.
  const first = (Number(part) % 64) * 4;
  const addresses = Array.from({ length: fleets[2] }, (_, n) => `${NETWORK}.${first + (n >> 8)}.${n & 255}`);
  const subnet = `${NETWORK}.${first}.0/22`;
  await run(['ip', 'route', 'add', subnet, 'dev', site.lab.bridge]);
  // The machine answers on all addresses of a local route, but does not list them. So no host reports the addresses of the others as its own.
  await machine.exec(['ip', 'route', 'add', 'local', subnet, 'dev', 'lo']);
  const keys = machine.hostKeys();
  const lines = addresses.flatMap((address) => keys.map((key) => `${address} ${key}\n`)).join('');
  const vault = join(site.folder, '.keelson/bench');
  mkdirSync(vault, { recursive: true, mode: 0o700 });
  for (const file of [site.knownHosts, join(vault, 'known_hosts')]) writeFileSync(file, lines, { mode: 0o600 });
  return addresses;
}

function xargs(site: Site, addresses: readonly string[]): MeasuredCommand {
  const list = join(site.folder, 'addresses');
  writeFileSync(list, `${addresses.join('\n')}\n`);
  const ssh = `exec ssh -F ${site.sshConfig} -o ControlMaster=no -o ControlPath=none`;
  return {
    argv: ['sh', '-c', `xargs -a ${list} -P ${AT_A_TIME} -I % sh -c '${ssh} "$0" sh <${QUESTIONS} >/dev/null 2>&1' %`],
    cwd: site.folder,
    env: cleanEnvironment(site),
  };
}
