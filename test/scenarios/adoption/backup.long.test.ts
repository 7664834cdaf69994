import { execFileSync } from 'node:child_process';
import { createReadStream, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { run } from '../../../src/cli/testing/run.ts';
import { hostId } from '../../../src/model/ids.ts';
import { restoreIntent } from '../../../src/operations/backup/restore.ts';
import { backUpForeign } from '../../../src/operations/unmanaged/backup.ts';
import type { Reach } from '../../../src/operations/unmanaged/survey.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { backupIdentity } from '../../../src/vault/backup.ts';
import { unsealStream } from '../../../src/vault/seal.ts';
import { shapeOf } from '../sim/world.ts';
import { editAsUsual, machineIn, madeByHand, putByHand, reachOf, usualEdits, usualShapes } from './by-hand.ts';

let [folder, out, identityFile] = ['', '', ''];
let [notes, logins]: [string[], string[]] = [[], []];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-foreign-'));
  [out, identityFile] = [join(folder, 'old.backup'), join(folder, 'identity.txt')];
  [notes, logins] = [[], []];
});
afterEach(() => rmSync(folder, { recursive: true }));

async function cluster(shape: string): Promise<SimCluster> {
  const sim = await madeByHand(shapeOf(shape, 'preinstalled'));
  await editAsUsual(sim);
  return sim;
}

async function backUp(sim: SimCluster, change = (reach: Reach): Partial<Reach> => reach) {
  const reach = reachOf(sim);
  const logIn: Reach['logIn'] = (machines, ...rest) => {
    logins.push(...machines.map(({ id }) => id));
    return reach.logIn(machines, ...rest);
  };
  const request = { out, force: false, identityFile, note: (text: string) => notes.push(text) };
  const work = backUpForeign({ ...reach, ...change(reach), logIn }, request, new AbortController().signal);
  // `drive` would give up while the backup waits for the real disk.
  const ended = Promise.allSettled([work]);
  while ((await Promise.race([ended, setTimeout(1, null)])) === null)
    if (sim.clock.sleepers() > 0) await sim.clock.advance(100);
  return work;
}

const keelson = (...argv: string[]) => run([...argv, '--identity', identityFile]);

describe('backup create --host', () => {
  it.each(usualShapes)('saves data, keys and settings of %s, and changes nothing', async (shape) => {
    const sim = await cluster(shape);
    const files = () => [...sim.machines.values()].map((machine) => [...machine.files]);
    const before = files();
    const report = await backUp(sim);
    expect(files()).toEqual(before);
    expect(report).toMatchObject({ cluster: 'kubernetes', holdsKeys: true, gaps: [] });
    expect(report.partial).toBeUndefined();
    expect(notes).toEqual([expect.stringContaining(`made the age identity ${identityFile}: keep a copy`)]);
    expect(logins.filter((id) => id.startsWith('worker'))).toEqual([]);
    const names = [...sim.machines.keys()].filter((id) => !id.startsWith('worker'));
    expect(report.machines?.map(({ name }) => name).toSorted()).toEqual(names.toSorted());

    const to = join(folder, 'opened');
    expect(await keelson('backup', 'verify', out)).toMatchObject({
      code: 0,
      out: expect.stringContaining('private keys'),
    });
    expect(await keelson('backup', 'open', out, '--to', to)).toMatchObject({ code: 0, err: '' });
    expect(readdirSync(to).toSorted()).toEqual(['RESTORE.txt', 'backup.json', 'configmaps', 'etcd.db', 'machines']);
    for (const name of names)
      for (const [path, { type, content }] of machineIn(sim, name).files)
        if (type === 'file' && path.startsWith('/etc/kubernetes/'))
          expect(readFileSync(join(to, 'machines', name, path), 'utf8'), path).toBe(content);
    for (const path of ['', ...readdirSync(to, { recursive: true, encoding: 'utf8' })])
      expect(statSync(join(to, path)).mode & 0o077, path).toBe(0);
    expect(readFileSync(join(to, 'configmaps/kubeadm-config.yaml'), 'utf8')).toContain('kind: ClusterConfiguration');
    const text = readFileSync(join(to, 'RESTORE.txt'), 'utf8');
    for (const { id, address } of [...sim.machines.values()].filter(({ id }) => sim.etcd.data(id) !== undefined))
      expect(text).toContain(`--name ${id} --initial-advertise-peer-urls https://${address}:2380 `);
    expect(await keelson('backup', 'open', out, '--to', to)).toMatchObject({
      code: 1,
      err: expect.stringContaining('already exists'),
    });
  });

  it('gives an archive that tar unpacks, also with long paths', async () => {
    const sim = await cluster('stacked-1+1');
    const path = `/etc/kubernetes/pki/${'n'.repeat(90)}.crt`;
    putByHand(sim, 'cp-0', path, 'long');
    putByHand(sim, 'cp-0', `${path}${'n'.repeat(9)}`, 'longer');
    expect((await backUp(sim)).gaps).toMatchObject([{ message: expect.stringContaining('its path is too long') }]);
    const opened = await unsealStream(createReadStream(out), await backupIdentity(identityFile));
    if (!('plain' in opened)) throw new Error(opened.is);
    mkdirSync(join(folder, 'tar'));
    execFileSync('tar', ['x'], { cwd: join(folder, 'tar'), input: await buffer(opened.plain) });
    expect(readFileSync(join(folder, 'tar/machines/cp-0', path), 'utf8')).toBe('long');
  });

  it('is not restored by keelson, which says how, and writes nothing', async () => {
    await backUp(await cluster('stacked-1+1'));
    const { code, err } = await keelson('restore', out, '-f', join(folder, 'cluster.yaml'), '--yes', '--confirm', 'x');
    expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('follow restore/RESTORE.txt') });
    expect(readdirSync(folder).toSorted()).toEqual(['identity.txt', 'old.backup']);
    await expect(restoreIntent({ file: out, destroyed: [] }, identityFile)).rejects.toMatchObject({ code: 'usage' });
  });

  it('saves the last member without a quorum, and names what is missing', async () => {
    const sim = await cluster('stacked-3+1');
    for (const name of ['cp-1', 'cp-2']) sim.powerOff(hostId(name));
    await sim.clock.advance(10_000);
    const report = await backUp(sim);
    expect(report).toMatchObject({ member: 'cp-0', partial: true });
    expect(report.gaps?.flatMap(({ host }) => host ?? []).toSorted()).toEqual(['cp-1', 'cp-2']);
    expect((await keelson('backup', 'verify', out)).out).toMatch(/no quorum[\s\S]*It lacks the files of cp-1/);
  });

  it('does not take the data of a member that has bootstrapped a cluster of its own', async () => {
    const report = await backUp(await cluster('stacked-3+1'), (reach) => ({
      etcd: (...given) => {
        const etcd = reach.etcd(...given);
        return {
          ...etcd,
          status: async (endpoint, signal) => {
            const reply = await etcd.status(endpoint, signal);
            if (reply.is !== 'ok' || endpoint.host !== 'cp-0') return reply;
            return { ...reply, value: { ...reply.value, clusterId: 'e', leaderId: 'f', raftIndex: '4' } };
          },
        };
      },
    }));
    expect(report.member).not.toBe('cp-0');
    expect(report.gaps).toEqual([{ host: 'cp-0', message: 'the data of cp-0: its etcd is a separate cluster' }]);
  });

  it('fails without the encryption configuration, and leaves no file', async () => {
    const sim = await cluster('stacked-1+1');
    machineIn(sim, 'cp-0').files.delete(usualEdits.encryptionFile);
    const message = expect.stringContaining(`${usualEdits.encryptionFile} of cp-0: there is no such file`);
    await expect(backUp(sim)).rejects.toMatchObject({ code: 'backup.failed', message });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('says how to renew expired certificates', async () => {
    const sim = await cluster('stacked-1+1');
    const now = () => new Date(sim.clock.wallMs() + 400 * 86_400_000);
    await expect(backUp(sim, ({ clock }) => ({ clock: { ...clock, now } }))).rejects.toMatchObject({
      code: 'backup.member',
      message: expect.stringMatching(/etcd.*\.crt has expired$/),
      action: expect.stringContaining('kubeadm certs renew all'),
    });
  });
});
