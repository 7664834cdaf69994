import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NO_HISTORY } from '../../ports/history.ts';
import { carriedFiles } from '../../steps/backup/carried-files.ts';
import { createVault } from '../../vault/vault.ts';
import { readConfig } from '../open/context.ts';
import { namedFiles } from '../open/named-files.ts';
import { writeBackup } from './create.ts';
import { unpackBackup } from './unpack.ts';

const CONFIGURATION = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  hosts: [{ name: etcd-0, address: 192.0.2.10, roles: [etcd] }]
`;
const [clusterUid, createdAt] = ['3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d', '2026-11-21T10:15:00.000Z'];
const theft = { at: createdAt, keys: ['kubernetes-ca:c0ffee'] };
const home = mkdtempSync(join(tmpdir(), 'keelson-unpack-'));
afterAll(() => rmSync(home, { recursive: true }));

const identity = join(home, 'identity.txt');
const clock = { now: () => new Date(createdAt), sleep: () => Promise.resolve(), monotonicMs: () => performance.now() };
const vaultIn = (folder: string) =>
  createVault({
    folder: join(home, folder, '.keelson/lab'),
    cluster: 'lab',
    identityFile: identity,
    recipients: [],
    clock,
  });

async function backUp(path: string, configuration = CONFIGURATION, files = {}): Promise<string> {
  const vault = vaultIn('lost');
  const state = await vault.read();
  if (state.is !== 'open') throw new Error('there is no vault');
  const data = Buffer.concat([Buffer.from('data'), createHash('sha256').update('data').digest()]);
  const keys = { inUse: [], encryption: 'none', history: state.identity.history ?? NO_HISTORY } as const;
  const of = { cluster: 'lab', clusterUid, etcdClusterId: null, createdAt, member: 'etcd-0', revision: '7' };
  const note = {
    keelson: 'backup',
    version: 1,
    ...of,
    etcdVersion: '3.6.8',
    kubernetesVersion: 'v1.36.3',
    keys,
  } as const;
  const snapshot = { sizeBytes: data.length, content: Readable.from([data]) };
  mkdirSync(dirname(join(home, path)), { recursive: true });
  const parts = {
    note,
    snapshot,
    configuration,
    files,
    vault: await vault.sealedCopy(),
    recipients: state.recipients ?? [],
    onProgress: undefined,
  };
  return (await writeBackup(join(home, path), parts, new AbortController().signal)).file;
}

beforeAll(() => vaultIn('lost').create({ clusterUid, clusterToken: 'token', createdAt, etcd: { phase: 'new' } }));

it('an empty directory gets cluster.yaml and the vault, and learns of a theft when a later backup comes', async () => {
  const [older, options] = [await backUp('saved/older.backup'), { file: join(home, 'empty/cluster.yaml'), identity }];
  expect(await unpackBackup(older, options)).toMatchObject({
    files: expect.arrayContaining([options.file]),
    vault: { createdAt },
  });
  expect(await vaultIn('empty').read()).toEqual(await vaultIn('lost').read());
  await vaultIn('lost').recordTheft(theft);
  await backUp('saved/newer.backup');
  expect(await unpackBackup(older, options)).toEqual({ files: [] });
  expect(await vaultIn('empty').read()).toMatchObject({ identity: { history: { thefts: [theft] } } });
});

it('the vault is written although this version rejects the backup’s cluster.yaml', async () => {
  await unpackBackup(await backUp('odd/lab.backup', `${CONFIGURATION}  unknown: true\n`), {
    file: join(home, 'odd/cluster.yaml'),
    identity,
  });
  expect(existsSync(join(home, 'odd/.keelson/lab/cluster.age'))).toBe(true);
});

it('every file that cluster.yaml names comes back, and machines cannot read those with passwords', async () => {
  const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  hosts: [{ name: cp-0, address: 10.0.0.1, roles: [control-plane] }]
  kubernetesVersion: v1.36.3
  software: { source: packages, repository: { signingKey: ./key.asc } }
  etcd: { topology: stacked }
  kubeadm: { patches: ./patches/ }
  controlPlane: { files: { hook.conf: ./hook.conf } }
  addons:
    - ./extra.yaml
    - { chart: ./web, name: web, namespace: web, values: ./web/values.yaml }
    - { chart: ./db.tgz, name: db, namespace: db }
`;
  const secret = ['hook.conf', 'extra.yaml', 'web/values.yaml', 'web/templates/pod.yaml', 'db.tgz'];
  const all = [...secret, 'key.asc', 'patches/etcd.yaml'];
  const bytesOf = (path: string) => Buffer.from(secret.includes(path) ? `hunter2 \xff ${path}` : path, 'latin1');
  for (const path of all) {
    mkdirSync(dirname(join(home, 'site', path)), { recursive: true });
    writeFileSync(join(home, 'site', path), bytesOf(path));
  }
  const { config, folder } = await readConfig({ file: join(home, 'site/cluster.yaml'), text });
  const files = await carriedFiles(await namedFiles(config, folder), vaultIn('lost'));
  expect(JSON.stringify(files)).not.toMatch(new RegExp(`hunter2|${btoa('hunter')}`));
  const backup = await backUp('whole/lab.backup', text, files);
  const at = (path: string) => join(home, 'whole', path);
  await unpackBackup(backup, { file: at('cluster.yaml'), identity });
  expect(all.map((path) => readFileSync(at(path)))).toEqual(all.map(bytesOf));
  expect(statSync(at('extra.yaml')).mode & 0o777).toBe(0o600);

  // A patch that was deleted from its directory stays deleted.
  for (const path of ['extra.yaml', 'patches/etcd.yaml']) rmSync(at(path));
  expect(await unpackBackup(backup, { file: at('cluster.yaml'), identity })).toEqual({ files: [at('extra.yaml')] });
});
