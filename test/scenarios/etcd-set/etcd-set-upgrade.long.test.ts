import { createHash } from 'node:crypto';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { asKeelsonError } from '../../../src/model/errors.ts';
import { KUBERNETES } from '../../../src/model/ids.ts';
import { apply } from '../../../src/operations/apply.ts';
import { verifyBackup } from '../../../src/operations/backup/verify.ts';
import { setTarget } from '../../../src/operations/etcd-cluster/target.ts';
import { reset } from '../../../src/operations/run-reset.ts';
import type { EtcdAdmin } from '../../../src/ports/etcd-admin.ts';
import type { SimProcess, SimSet } from '../../../src/testing/sim/etcd-set.ts';
import { applyKilled, contextOf, founded, newSet, planned, readyIn, textOf } from './etcd-set-cases.ts';

const at = (version: string): string => textOf({}).replace('v3.6.8', version);
const data = Buffer.from('the data of etcd');
const bytes = Buffer.concat([data, createHash('sha256').update(data).digest()]);

const own = process.cwd();
let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-set-upgrade-'));
  process.chdir(folder);
});
afterEach(async () => {
  process.chdir(own);
  await rm(folder, { recursive: true });
});

const backups = async () => (await readdir(folder)).filter((name) => name.endsWith('.backup'));
const givesData: EtcdAdmin['snapshot'] = async () => ({
  is: 'ok',
  tookMs: 1,
  value: { sizeBytes: bytes.length, content: Readable.from([bytes]) },
});

const givesNone: EtcdAdmin['snapshot'] = async () => ({ is: 'failed', reason: 'timeout', message: 'no data' });

function targetOf(started: SimProcess, version: string, snapshot: EtcdAdmin['snapshot']) {
  const context = contextOf(started, at(version));
  const etcd = new Proxy(context.etcd, {
    get: (real, name) => {
      if (name === 'get') return async () => ({ is: 'ok', value: { revision: '7' } });
      return name === 'snapshot' ? snapshot : Reflect.get(real, name);
    },
  });
  return setTarget({ ...context, etcd, configFolder: folder, identityFile: join(folder, 'identity.txt') });
}

/** Applies as the command does. Returns how it ended. */
function upgrade(sim: SimSet, version: string, snapshot = givesData) {
  return apply(targetOf(sim.start(), version, snapshot), { confirm: async () => true }).then(
    (last) => last?.outcome,
    asKeelsonError,
  );
}

/** Resets as the command does. Returns how it ended. */
function remove(started: SimProcess, snapshot = givesData, skipBackup = false) {
  const ran = reset(targetOf(started, 'v3.6.8', snapshot), { confirm: async () => true, skipBackup });
  return Promise.race([ran.then((last) => last?.outcome, asKeelsonError), started.died.then(() => 'killed')]);
}

it('an etcd on Kubernetes is saved before another minor version, and not before a patch version', async () => {
  const sim = await founded(at('v3.5.32'));
  expect(await upgrade(sim, 'v3.5.35')).toBe('done');
  expect(await backups()).toEqual([]);
  expect(await upgrade(sim, 'v3.6.8')).toBe('done');
  const [name = '', ...others] = await backups();
  expect([name, others]).toEqual([expect.stringMatching(/^default\.etcd-before-v3\.6\.8-\d{14}\.backup$/), []]);
  expect(await verifyBackup(name, 'identity.txt')).toMatchObject({ etcdVersion: '3.5.35' });
});

it('its version stays when it cannot be saved', async () => {
  const sim = await founded(at('v3.5.32'));
  const failed = await upgrade(sim, 'v3.6.8', givesNone);
  expect(failed).toMatchObject({ code: 'backup.member', action: expect.stringContaining('--skip-backup') });
  expect(await planned(sim, at('v3.5.32'))).toMatchObject({ steps: [] });
});

it('members that were scaled away are started first, and saved then', async () => {
  const sim = await founded(at('v3.5.32'));
  sim.reconcile({ replicas: 0 });
  sim.pass(30);
  sim.reconcile(null);
  expect(await upgrade(sim, 'v3.6.8')).toBe('done');
  expect(await backups()).toHaveLength(1);
});

it('it is saved, too, when its StatefulSet is created again with the new version', async () => {
  const sim = await founded(at('v3.5.32'));
  const call = { on: KUBERNETES, signal: new AbortController().signal };
  const set = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'etcd', namespace: 'default' };
  await sim.start().kube.remove(call, set, { propagation: 'Orphan' });
  sim.pass(10);
  for (const _ of [1, 2]) expect(await upgrade(sim, 'v3.6.8')).toBe('done');
  expect(await backups()).toHaveLength(1);
});

it('reset saves it first, and the backup of an earlier etcd does not stand in for that of the next', async () => {
  const sim = await founded();
  expect(await remove(sim.start())).toBe('done');
  const [name = ''] = await backups();
  expect(name).toMatch(/^default\.etcd-before-reset-/);
  expect(await verifyBackup(name, 'identity.txt')).toMatchObject({ cluster: 'default.etcd' });

  sim.wasReset();
  expect(await upgrade(sim, 'v3.6.8')).toBe('done');
  const refusal = { code: 'backup.member', action: expect.stringContaining('keelson reset --skip-backup') };
  expect(await remove(sim.start(), givesNone)).toMatchObject(refusal);
  expect(await readyIn(sim)).toHaveLength(3);
  expect(await remove(sim.start(), givesNone, true)).toBe('done');
  expect(await backups()).toEqual([name]);
});

it('a reset that is killed at any write resumes without a second backup', async () => {
  for (let write = 1, ended: unknown = 'killed'; ended === 'killed'; write++) {
    const sim = await founded();
    ended = await remove(sim.start(write));
    expect(await remove(sim.start(), givesNone), `write ${write}`).toMatch(/^(?:done|nothing-to-do)$/);
    expect(await backups()).toHaveLength(1);
    for (const name of await backups()) await rm(name);
  }
});

it('reset needs no backup of an etcd whose first apply has never ended', async () => {
  const sim = newSet();
  for (let write = 1; (await readyIn(sim)).length === 0; write++) {
    await applyKilled(sim, textOf({}), write);
    sim.pass(30);
  }
  expect(await remove(sim.start(), givesNone)).toBe('done');
});
