import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensurePrograms } from '../../lab/bundle/index.ts';
import { etcdRecipe } from '../../lab/bundle/recipe.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { paths } from '../../src/desired/paths.ts';
import { createEtcdAdmin } from '../../src/etcd/admin.ts';
import { surveyMember } from '../../src/facts/survey/cluster.ts';
import type { Survey } from '../../src/facts/survey/types.ts';
import { openBackup } from '../../src/operations/backup/open-backup.ts';
import { systemClock as clock } from '../../src/operations/open/local.ts';
import { backUpSurveyed } from '../../src/operations/unmanaged/backup.ts';
import { testAuthority, testLeaf } from '../contract/etcd-admin-certificates.ts';
import { dialTcp, type TestMember, testMembers, until } from '../contract/etcd-admin-cluster.ts';
import { machineInDirectory, staticPod } from '../scenarios/adoption/in-directory.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-foreign-'));
const signal = new AbortController().signal;
let bin = '';
let members: readonly TestMember[] = [];

beforeAll(async () => {
  // kubeadm names etcd's version.
  const goPrograms = etcdRecipe.goPrograms.filter(({ name }) => ['kubeadm', 'etcd', 'etcdutl'].includes(name));
  bin = await ensurePrograms(
    { ...etcdRecipe, goPrograms, debianPrograms: [], images: [] },
    { release: defaultKubernetesVersion },
  );
}, 1_200_000);
afterAll(async () => {
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  rmSync(folder, { recursive: true });
});

it('the commands in RESTORE.txt bring three real members back to the data of the backup', async () => {
  const ca = await testAuthority(folder, 'ca');
  const { cert, key } = await testLeaf(ca, 'client', { ips: [], usage: 'clientAuth' });
  const credentials = async () => ({ ca: readFileSync(ca.caFile, 'utf8'), cert, key });
  const etcd = createEtcdAdmin({ dial: dialTcp, credentials, timeoutMs: 10_000, wayMs: 10_000 });
  const programs = { etcd: join(bin, 'etcd'), etcdctl: '', etcdutl: join(bin, 'etcdutl') };
  members = await testMembers(programs, folder, ca, { name: 'cp', count: 3 });
  const isOk = ({ is }: { is: string }) => is === 'ok';
  const write = async (value: string) => {
    for (const { client } of members) await until(() => etcd.put(client, 'word', value, signal), isOk, 60_000);
  };
  for (const member of members) member.start();
  await write('saved');

  const at = clock.now().toISOString();
  const machines = members.map(({ name, client: { address, port } }) => {
    const flags = [`--advertise-client-urls=https://${address}:${port}`, '--data-dir=/var/lib/etcd'];
    const manifest = staticPod('etcd', flags, { '/var/lib/etcd': join(folder, name) });
    return machineInDirectory(join(folder, 'roots', name), name, { [paths.manifest]: manifest });
  });
  const survey: Survey = {
    at,
    machines: machines.map(({ machine }) => ({ ...machine, seen: { is: 'known', value: machine.seen, at } })),
    api: { is: 'unknown', because: 'there is none' },
    members: await Promise.all(members.map(({ client }) => surveyMember(etcd, client, signal))),
    borrowed: [],
  };
  const hosts = new Map(machines.map(({ host }) => [host.id, host]));
  const request = { out: join(folder, 'old.backup'), force: false, identityFile: join(folder, 'identity.txt') };
  await backUpSurveyed({ survey, hosts, places: new Map(), kube: null, etcd }, clock, request, signal);
  await write('later');

  const cwd = join(folder, 'opened');
  await openBackup(request.out, cwd, request.identityFile);
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  const [, commands = ''] = /^3\. .*\n([\s\S]*)^4\. /m.exec(readFileSync(join(cwd, 'RESTORE.txt'), 'utf8')) ?? [];
  expect(commands).not.toContain('/var/lib/etcd');
  execFileSync('sh', ['-c', commands], { cwd, env: { PATH: `${bin}:${process.env.PATH}` }, stdio: 'pipe' });
  for (const member of members) member.start();
  for (const { client } of members) {
    const read = await until(() => etcd.get(client, 'word', signal, { linearizable: true }), isOk, 60_000);
    expect(read).toMatchObject({ value: { value: 'saved', revision: expect.stringMatching(/^1\d{9}$/) } });
  }
  etcd.close();
});
