import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Secret } from '../model/secret.ts';
import { systemClock } from '../operations/open/local.ts';
import { s3Credentials } from '../vault/s3-credentials.ts';
import { createVault } from '../vault/vault.ts';
import type { Io } from './io.ts';
import { noQuestion, run } from './testing/run.ts';

const [AMAZON, MINIO] = ['https://s3.example.com/etcd', 'https://minio.example.com/etcd'];
const ADMIN = { AWS_ACCESS_KEY_ID: 'AKIAADMINISTRATOR000', AWS_SECRET_ACCESS_KEY: 'secret of the administrator' };
const TEMPORARY = 'ASIATEMPORARY0000000';

let folder: string;
const vault = () => {
  const at = { folder: join(folder, '.keelson/lab'), identityFile: join(folder, 'identity.txt') };
  return createVault({ ...at, cluster: 'lab', recipients: [], clock: systemClock });
};
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-access-'));
  await vault().create({
    clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d',
    clusterToken: 'token',
    createdAt: '2026-11-21T10:15:00.000Z',
    etcd: { phase: 'new' },
  });
  writeFileSync(
    join(folder, 'cluster.yaml'),
    `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  hosts: [{ name: etcd-0, address: 192.0.2.10, roles: [etcd] }]
  backup:
    schedule: 6h
    to:
      - { kind: s3, endpoint: "https://s3.example.com", bucket: etcd }
      - { kind: s3, endpoint: "https://minio.example.com", bucket: etcd }
`,
  );
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Runs `backup access`. A person at the terminal types `ids`, one for each target. */
function access(io: Partial<Io>, ids: string[] = [], flags: readonly string[] = [], secret = 'typed secret') {
  const place = ['-f', join(folder, 'cluster.yaml'), '--identity', join(folder, 'identity.txt')];
  const person = { ...noQuestion, text: async () => ids.shift() ?? '', password: async () => new Secret(secret) };
  return run(['backup', 'access', ...place, ...flags], io, person);
}

async function stored(): Promise<string[]> {
  return [...(await vault().backupAccess()).values()].map((one) => Secret.valueOf(one));
}

it.each([[[]], [['-o', 'json']]])('asks on a terminal, whatever key the environment has: %j', async (flags) => {
  const { code } = await access({ interactive: true, env: ADMIN }, ['AKIAWRITER', 'keeper'], flags);
  expect(code).toBe(0);
  expect((await stored()).sort()).toEqual(['user = "AKIAWRITER:typed secret"\n', 'user = "keeper:typed secret"\n']);
});

it('takes the environment’s key without a terminal, and says so', async () => {
  const { out, err } = await access({ env: ADMIN });
  expect(out).toContain(`${MINIO}/: the vault has the access key AKIAADMINISTRATOR000`);
  expect(err).toContain('from AWS_ACCESS_KEY_ID');
  expect(out + err).not.toContain(ADMIN.AWS_SECRET_ACCESS_KEY);
});

it('names the keys that are stored already, and changes none', async () => {
  await vault().storeBackupAccess(`s3 ${AMAZON}`, s3Credentials(TEMPORARY, new Secret('a:b')));
  await vault().storeBackupAccess(`s3 ${MINIO}`, s3Credentials('kee"per', new Secret('a:b')));
  const { targets } = JSON.parse((await access({ env: ADMIN }, [], ['-o', 'json'])).out);
  expect(targets).toMatchObject([{ accessKeyId: TEMPORARY }, { accessKeyId: 'kee"per' }]);
  expect((await access({})).out).toContain(`${TEMPORARY}, which is temporary`);
});

it.each<[string, Partial<Io>, string[], string?]>([
  ['is temporary', { env: { ...ADMIN, AWS_SESSION_TOKEN: 'token' } }, []],
  ['is temporary', { env: { ...ADMIN, AWS_ACCESS_KEY_ID: TEMPORARY } }, []],
  ['is temporary', { interactive: true }, ['AKIAWRITER', TEMPORARY]],
  ['is empty', { interactive: true }, ['AKIAWRITER'], ''],
  ['without a terminal', { env: { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' } }, []],
])('stores nothing if a key can never work: %s (%#)', async (says, io, ids, secret) => {
  const { code, err } = await access(io, ids, [], secret);
  expect([code, err]).toEqual([1, expect.stringContaining(says)]);
  expect(await stored()).toEqual([]);
});

it('skips a target for which the person types no key', async () => {
  expect((await access({ interactive: true }, ['', 'keeper'])).out).toContain(
    `${AMAZON}/: the vault has no credentials`,
  );
  expect(await stored()).toHaveLength(1);
});
