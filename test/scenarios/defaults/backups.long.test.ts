import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { age } from '../sim/ageing.ts';
import { encryptKeptBackups } from '../sim/kept-backups.ts';
import { present } from '../sim/versions.ts';
import { adding, cluster, README } from './cluster.ts';

const MEMBERS = ['cp-0', 'cp-1', 'cp-2'];
const SECRET = { apiVersion: 'v1', kind: 'Secret', name: 'password', namespace: 'default' };

async function made(text = README) {
  const all = await cluster(text, 'My Clusters');
  const machine = (name: string) => all.sim.machines.get(hostId(name)) as SimMachine;
  const keelson = async (line: string) => {
    await encryptKeptBackups(all.sim, `${all.top}/identity.txt`);
    return all.keelson(line);
  };
  return { ...all, machine, keelson };
}

it('the machines keep backups, from which restore latest brings back a Secret when all data is deleted', async () => {
  const { sim, keelson, machine, put } = await made();
  expect(JSON.parse((await keelson('status -o json')).out)).toMatchObject({ healthy: true, backup: { targets: [] } });
  expect((await keelson('production')).said).toContain('only on etcd’s own machines');
  const { apiVersion, kind, ...metadata } = SECRET;
  put({ apiVersion, kind, metadata, data: { word: 'c2VzYW1l' } });
  await age(sim, 2);
  expect((await keelson('status')).code).toBe(0);

  machine('cp-2').up = false;
  const { backups, unseen } = JSON.parse((await keelson('backup list -o json')).out);
  expect(backups[0].targets).toEqual(['cp-0', 'cp-1']);
  expect(unseen).toMatchObject([{ target: 'cp-2' }]);
  expect((await keelson('backup fetch')).code).toBe(0);
  expect(readdirSync('.')).toContain(backups[0].name);
  machine('cp-2').up = true;
  await sim.clock.advance(60_000);
  const created = (await keelson('backup create')).out;
  expect(created).toMatch(/keelson restore .*\.backup.*keelson backup create --to-targets/s);

  sim.stopClients();
  for (const name of MEMBERS) machine(name).remove('/var/lib/etcd/member');
  sim.etcd.settle();
  await sim.clock.advance(86_400_000);
  expect(await keelson('restore latest --yes --confirm lab')).toMatchObject({
    code: 0,
    said: expect.stringMatching(/has a newer backup: lab-\d{12}\.backup/),
  });
  expect(present(sim)?.find(SECRET)).toMatchObject({ data: { word: 'c2VzYW1l' } });
});

it('reset saves a backup first, and refuses to delete data that it cannot save', async () => {
  const { sim, keelson, machine, files } = await made();
  const saved = () => readdirSync('.').filter((name) => name.endsWith('.backup'));
  sim.stopClients();
  sim.ending = true;
  for (const name of MEMBERS) machine(name).remove('/var/lib/etcd/member');
  sim.etcd.settle();
  expect(await keelson('reset --confirm lab')).toMatchObject({
    code: 1,
    said: expect.stringContaining('--skip-backup'),
  });
  expect([saved(), files('cp-0').has(paths.keptBackups)]).toEqual([[], true]);
  expect(await keelson('reset --confirm lab --skip-backup')).toMatchObject({ code: 0 });

  sim.refounding = true;
  expect(await keelson('apply --yes')).toMatchObject({ code: 0 });
  expect(await keelson('reset --confirm lab')).toMatchObject({ code: 0 });
  expect(saved()).toEqual([expect.stringMatching(/^lab-before-reset-/)]);
});

it('a machine that leaves after a restore keeps the old data only encrypted', async () => {
  const { sim, edit, keelson, files } = await made();
  expect(await keelson('restore latest --yes --confirm lab')).toMatchObject({ code: 0 });
  await sim.clock.advance(30_000);
  edit(README.replace('cp-2, address: 10.77.0.22', 'cp-3, address: 10.77.0.23'));
  expect(await keelson('apply --yes --remove cp-2')).toMatchObject({ code: 0 });
  expect([...files('cp-2').keys()].filter((path) => /\.etcd-before|\.age$/.test(path))).toEqual([
    expect.stringMatching(/^\/var\/backups\/lab-etcd-\d+\.tar\.age$/),
  ]);
});

it('only the default backups wait for a program that keelson cannot install, and apply and status name it', async () => {
  const { keelson, machine, edit, files } = await made(adding('disable: [backups]'));
  const backedUp = () => MEMBERS.map((name) => files(name).has(paths.backupDone));
  const namesBoth = expect.stringMatching(
    /On cp-1, run: dnf install -y epel-release && dnf install -y age.*On cp-2, run: apt-get install -y age/s,
  );
  Object.assign(machine('cp-1'), { packageManager: 'dnf' });
  Object.assign(machine('cp-2'), { unoffered: ['age'] });
  edit(README);
  expect(await keelson('apply --yes')).toMatchObject({ code: 0, said: namesBoth });
  expect(backedUp()).toEqual([true, false, false]);
  expect(await keelson('status')).toMatchObject({ code: 0, said: namesBoth });
  expect(await keelson('apply --yes')).toMatchObject({ code: 0, said: namesBoth });
  expect(await keelson('rotate etcd-ca --yes')).toMatchObject({ code: 0 });

  edit(adding('backup: { schedule: 6h }'));
  expect(await keelson('apply --yes')).toMatchObject({ said: expect.stringContaining('error[software.no-package]') });

  Object.assign(machine('cp-2'), { unoffered: [] });
  edit(README);
  expect(await keelson('apply --yes')).toMatchObject({ code: 0, said: expect.not.stringContaining('cp-2 has no') });
  expect(backedUp()).toEqual([true, false, true]);
});
