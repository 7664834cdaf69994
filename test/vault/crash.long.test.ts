import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { VaultState } from '../../src/ports/vault.ts';
import { memoryFolder } from '../memory-folder.ts';
import { dyingFileSystem } from './dying-file-system.ts';
import { caOf, identity, type Scenario, scenarios, vaultAt } from './scenarios.ts';

// Each operation of the vault is cut short at its calls to the file system: at every second one, and at every fourth one where many files are written alike. The
// vault must then have the old or the new state. The same operation must be possible again, and end as an undisturbed one does.

const root = mkdtempSync(join(memoryFolder, 'keelson-crash-'));
afterAll(() => rmSync(root, { recursive: true }));

const template = join(root, 'template');
beforeAll(async () => {
  execFileSync('mkdir', [template]);
  const args = [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-subj',
    '/CN=etcd-ca',
  ];
  for (const name of ['ca', 'corrected'].map((file) => join(template, file)))
    execFileSync('openssl', [...args, '-keyout', `${name}.key`, '-out', `${name}.crt`], { stdio: 'pipe' });
  writeFileSync(join(template, 'recipient'), await identityToRecipient(await generateX25519Identity()));
});

const before: Record<Scenario, readonly Scenario[]> = {
  create: [],
  updateEtcd: ['create'],
  storeEtcdCa: ['create'],
  changeEtcdCa: ['create', 'storeEtcdCa'],
  storeClusterKey: ['create'],
  reseal: ['create', 'storeEtcdCa'],
  retire: ['create', 'storeEtcdCa', 'storeClusterKey'],
};
// `storeClusterKey` is left out: it runs the same few lines as `storeEtcdCa`.
const all = (Object.keys(before) as Scenario[]).filter((scenario) => scenario !== 'storeClusterKey');

/**
 * The call at which a process kills itself, early or late in the operation. The other test tries every call without a separate process, which would take longer
 * than everything else.
 */
const killedAt: Record<Scenario, number> = {
  create: 26,
  updateEtcd: 12,
  storeEtcdCa: 26,
  changeEtcdCa: 26,
  storeClusterKey: 26,
  reseal: 12,
  retire: 26,
};

let count = 0;
async function prepared(scenario: Scenario): Promise<string> {
  const home = join(root, String(count++));
  const start = join(root, `start-${scenario}`);
  if (!existsSync(start)) {
    cpSync(template, start, { recursive: true });
    for (const earlier of before[scenario]) await scenarios[earlier](vaultAt(start), start);
    // With a second recipient missing from the record there is something to seal again.
    if (scenario === 'reseal')
      writeFileSync(join(start, 'vault', 'recipients.txt'), '# keelson vault recipients, version 1\n');
  }
  cpSync(start, home, { recursive: true });
  return home;
}

/** Returns the vault's state without its recipients: whoever makes the vault first gets another identity each time. */
async function stateAt(home: string): Promise<VaultState> {
  const state = await vaultAt(home).read();
  if (state.is !== 'open') return state;
  const { recipients: _recipients, sealsFor: _sealsFor, ...rest } = state;
  return rest;
}

interface Ends {
  old: VaultState;
  new: VaultState;
}

async function endsOf(scenario: Scenario): Promise<Ends> {
  const home = await prepared(scenario);
  const old = await stateAt(home);
  await scenarios[scenario](vaultAt(home), home);
  return { old, new: await stateAt(home) };
}

async function expectOldOrNew(scenario: Scenario, home: string, ends: Ends): Promise<'old' | 'new'> {
  const state = await stateAt(home);
  // A retirement takes the parts away one by one. The last one is the record that makes the directory a vault.
  if (scenario === 'retire' && state.is === 'open') expect(state.identity).toEqual(identity);
  // Between two CAs there may be none, but never halves of both.
  else if (scenario === 'changeEtcdCa' && state.is === 'open' && state.caCertificate === undefined)
    expect(state).toMatchObject({ identity, hasCaKey: false });
  else expect([ends.old, ends.new]).toContainEqual(state);
  return isDeepStrictEqual(state, ends.new) ? 'new' : 'old';
}

async function expectToFinish(scenario: Scenario, home: string, ends: Ends): Promise<void> {
  await scenarios[scenario](vaultAt(home), home);
  expect(await stateAt(home)).toEqual(ends.new);
  if (scenario === 'create') await scenarios.storeEtcdCa(vaultAt(home), home);
  expect(readdirSync(join(home, 'vault')).filter((name) => name.startsWith('.') || name.includes('lock'))).toEqual([]);
}

describe.each(all)('%s', (scenario) => {
  it('leaves the old or the new state wherever it stops, and can be done again', async () => {
    const ends = await endsOf(scenario);
    const seen = new Set<string>();
    let nth = 1;
    for (; ; nth += scenario === 'reseal' || scenario === 'retire' ? 4 : 2) {
      const home = await prepared(scenario);
      const died = await diesHere(scenario, home, nth);
      if (!died) break;
      seen.add(await expectOldOrNew(scenario, home, ends));
      // This process lives on, so the next operation would wait for its lock. The next test has the lock of a dead process.
      rmSync(join(home, 'vault', 'vault.lock'), { force: true });
      await expectToFinish(scenario, home, ends);
      rmSync(home, { recursive: true });
    }
    expect(nth).toBeGreaterThan(20);
    expect([...seen].sort()).toEqual(
      scenario === 'reseal' || scenario === 'retire' ? expect.arrayContaining(['old']) : ['new', 'old'],
    );
  });

  it('survives SIGKILL in the midst of it, lock and all', async () => {
    const nth = killedAt[scenario];
    const ends = await endsOf(scenario);
    const home = await prepared(scenario);
    const script = join(import.meta.dirname, 'dying-writer.ts');
    const { signal } = spawnSync(process.execPath, [script, home, scenario, String(nth)], { stdio: 'pipe' });
    expect(signal).toBe('SIGKILL');
    await expectOldOrNew(scenario, home, ends);
    await expectToFinish(scenario, home, ends);
  });
});

it('a CA that was stored is the one that was given', async () => {
  const home = await prepared('reseal');
  expect((await vaultAt(home).etcdCa()).certificate).toBe(caOf(home).certificate);
});

async function diesHere(scenario: Scenario, home: string, nth: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const fs = dyingFileSystem(nth, () => {
      resolve(true);
      return new Promise(() => undefined);
    });
    scenarios[scenario](vaultAt(home, fs), home).then(() => resolve(false), reject);
  });
}
