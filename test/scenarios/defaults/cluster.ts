import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import type { Prompter } from '../../../src/cli/prompter.ts';
import { run } from '../../../src/cli/testing/run.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Context } from '../../../src/operations/open/context.ts';
import { systemClock } from '../../../src/operations/open/local.ts';
import { realFileSystem } from '../../../src/vault/files.ts';
import { makeIdentity } from '../../../src/vault/identity.ts';
import { bareMachines, drive, subjectIn } from '../../../tools/tour/simulation.ts';
import { contextOf } from '../sim/target.ts';
import { present } from '../sim/versions.ts';

// Runs the real commands in a directory with a cluster.yaml, on simulated machines. A test file that imports this one must be in the project `long-alone`.

const now = vi.hoisted(() => ({}) as Pick<Context, 'ports' | 'machines'>);
vi.mock('../../../src/operations/open/ports.ts', async (original) => ({
  ...(await original()),
  openPorts: async () => ({ ports: now.ports, close: () => {} }),
  openVault: () => now.ports.vault,
}));
vi.mock('../../../src/host/machines.ts', () => ({
  openMachines: async () => ({
    get: now.machines.get,
    asked: () => [],
    connect: async () => {},
    close: async () => {},
  }),
}));
vi.mock('../../../src/kube/endpoint-refuses.ts', () => ({
  endpointRefuses: async () => false,
  firstListening: async (all: string[]) => all[0],
}));

const shown = /```yaml\n([^`]*)```/.exec(readFileSync(join(import.meta.dirname, '../../../README.md'), 'utf8'))?.[1];

/** The README's cluster.yaml, with the simulation's addresses: cp-0 to cp-2 are 10.77.0.20 to 22, and worker-0 is 10.77.0.30. */
export const README = String(shown)
  .replace('10.0.0.21', '10.77.0.30')
  .replaceAll(/10\.0\.0\.1(\d)/g, (_all, n) => `10.77.0.2${n - 1}`);

/** Returns a cluster.yaml with further lines below `spec`. */
export const adding = (lines: string, text = README) => text.replace('  hosts:', `  ${lines}\n  hosts:`);

/** Makes a cluster with `keelson apply`, in a new working directory. */
export async function cluster(first = README, directory = 'work') {
  const [top, before] = [mkdtempSync(join(tmpdir(), 'keelson-defaults-')), process.cwd()];
  const env = { KEELSON_IDENTITY_FILE: join(top, 'identity.txt') };
  vi.stubEnv('KEELSON_IDENTITY_FILE', env.KEELSON_IDENTITY_FILE);
  await makeIdentity(realFileSystem, env.KEELSON_IDENTITY_FILE, systemClock);
  mkdirSync(join(top, directory));
  process.chdir(join(top, directory));
  onTestFinished(() => {
    process.chdir(before);
    vi.unstubAllEnvs();
    rmSync(top, { recursive: true });
  });
  let subject = subjectIn(first);
  const sim = bareMachines(subject);
  const edit = (text: string) => {
    subject = subjectIn(text);
    sim.reconfigure(subject.config, subject.software);
    // With its own signing key, no plan downloads one.
    writeFileSync('key.asc', 'a public key\n');
    writeFileSync('cluster.yaml', adding('software: { repository: { signingKey: ./key.asc } }', text));
  };
  /** Runs a command. `line` is split at spaces, and each of `more` is one word. */
  const keelson = (line: string, ...more: string[]) => atTerminal(undefined, line, ...more);
  /** With a `prompter`, the command has a terminal. */
  const atTerminal = async (prompter: Prompter | undefined, line: string, ...more: string[]) => {
    const own = sim.process();
    // The simulated vault cannot be sealed, so a backup goes without its copy.
    const unsealed = line.startsWith('backup create') ? { sealedCopy: async () => undefined as never } : {};
    now.ports = { ...own.ports, vault: { ...own.ports.vault, ...unsealed } };
    now.machines = contextOf(own, subject).machines;
    const io = {
      env: { ...env, PATH: process.env.PATH },
      now: () => sim.clock.now(),
      interactive: prompter !== undefined,
    };
    const ran = await drive(sim, run([...line.split(' '), ...more], io, prompter));
    own.exit();
    return { code: ran.code, out: ran.out, said: ran.out + ran.err };
  };
  edit(first);
  const made = await keelson('apply --yes');
  if (made.code !== 0) throw new Error(`the cluster was not made:\n${made.said}`);
  const files = (host: string) => sim.machines.get(hostId(host))?.files ?? new Map();
  const put = (object: object) => present(sim)?.put(object as never, 'a user');
  return { sim, top, edit, keelson, atTerminal, files, put };
}
