import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Secret } from '../../model/secret.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { ReadHost } from '../../ports/host.ts';
import { realFileSystem } from '../../vault/files.ts';
import { makeIdentity } from '../../vault/identity.ts';
import { createVault } from '../../vault/vault.ts';
import * as sets from '../etcd-cluster/read.ts';
import { systemClock } from '../open/local.ts';
import { writeBackup } from './create.ts';
import { newerHere } from './local.ts';
import { backupToRestore, fetchBackup, giveAccess, listBackups } from './targets.ts';
import { verifyBackup } from './verify.ts';

// The cluster's only machine keeps no backups, and has mounted nothing.
vi.mock('../../host/machines.ts', () => {
  const runAll: ReadHost['runAll'] = async (commands) =>
    commands.map(({ argv }) => ({ exitCode: argv.includes('own') ? 0 : 1, stdout: '', stderr: '' }));
  return { openMachines: async () => ({ get: (id: string) => ({ id, read: { id, runAll } }), close: async () => {} }) };
});

const { signal } = new AbortController();
const UID = '1a2b3c4d-0000-4000-8000-000000000001';
const NEW = 'lab-20261221T180000Z.backup';
const OLD = 'lab-20261221T120000Z.backup';

let folder: string;
/** A file system of its own, as a mounted target is. */
let mounted: string;
let file: string;
const options = () => ({ file, identity: join(folder, 'identity.txt') });
const vault = () =>
  createVault({
    folder: join(folder, '.keelson/lab'),
    cluster: 'lab',
    identityFile: join(folder, 'identity.txt'),
    recipients: [],
    clock: systemClock,
  });
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-targets-'));
  mounted = mkdtempSync('/dev/shm/keelson-targets-');
  file = join(folder, 'cluster.yaml');
  const createdAt = systemClock.now().toISOString();
  await vault().create({ clusterUid: UID, clusterToken: 't', createdAt, etcd: { phase: 'new' } });
  for (const name of [NEW, OLD, 'lab-2-20261221T180000Z.backup', '.lab-20261221T190000Z.backup.partial'])
    writeFileSync(join(mounted, name), name);
  configure(`{ kind: folder, path: ${mounted} }, { kind: folder, path: /nonexistent }`);
});
afterEach(() => {
  for (const path of [folder, mounted]) rmSync(path, { recursive: true });
});

function configure(to: string): void {
  const hosts = '[{ name: etcd-0, address: 10.77.0.10, roles: [etcd] }]';
  const spec = `{ kubernetesVersion: v1.36.3, backup: { schedule: 6h, to: [${to}] }, hosts: ${hosts} }`;
  writeFileSync(file, `apiVersion: keelson.dev/v1alpha1\nkind: Cluster\nmetadata: { name: lab }\nspec: ${spec}\n`);
}

describe('the backups on targets', () => {
  it('are listed, the newest first, and those of other clusters are not', async () => {
    expect(await listBackups(options(), signal)).toEqual({
      cluster: 'lab',
      backups: [
        { name: NEW, at: '2026-12-21T18:00:00Z', sizeBytes: NEW.length, targets: [mounted] },
        { name: OLD, at: '2026-12-21T12:00:00Z', sizeBytes: OLD.length, targets: [mounted] },
      ],
      unseen: [{ target: '/nonexistent', why: '/nonexistent is not there' }],
    });
  });

  it('are fetched by name, or the latest, and no file is replaced unasked', async () => {
    const out = join(folder, 'fetched');
    expect(await fetchBackup(options(), { name: 'latest', out, force: false }, signal)).toEqual({
      file: out,
      name: NEW,
    });
    expect(readFileSync(out, 'utf8')).toBe(NEW);
    await expect(fetchBackup(options(), { name: OLD, out, force: false }, signal)).rejects.toMatchObject({
      code: 'usage',
    });
    await fetchBackup(options(), { name: OLD, out, force: true }, signal);
    expect(readFileSync(out, 'utf8')).toBe(OLD);
  });

  it('are fetched into an existing directory under their names, where git ignores them', async () => {
    const out = join(folder, 'My Clusters');
    mkdirSync(out);
    const fetch = () => fetchBackup(options(), { name: 'latest', out, force: false }, signal);
    expect(await fetch()).toEqual({ file: join(out, NEW), name: NEW });
    expect(readFileSync(join(out, '.gitignore'), 'utf8')).toBe('/*.backup\n');
    await expect(fetch()).rejects.toMatchObject({ message: `${join(out, NEW)} already exists` });
  });

  it('that are not there leave the file as it was, and say why', async () => {
    const out = join(folder, 'fetched');
    writeFileSync(out, 'mine');
    const name = 'lab-20251221T180000Z.backup';
    await expect(fetchBackup(options(), { name, out, force: true }, signal)).rejects.toMatchObject({
      code: 'backup.unfetched',
      message: expect.stringMatching(
        /No such file .*; \/nonexistent: \/nonexistent is not there; etcd-0: this backup is not there$/,
      ),
    });
    expect(readFileSync(out, 'utf8')).toBe('mine');
    expect(readdirSync(folder).toSorted()).toEqual([
      '.gitignore',
      '.keelson',
      'cluster.yaml',
      'fetched',
      'identity.txt',
    ]);
  });

  it('are not looked for when a restore names a file', async () => {
    expect(await backupToRestore(options(), './mine.backup', signal)).toBe('./mine.backup');
    mkdirSync(join(folder, 'here'));
    await expect(backupToRestore(options(), 'lab-20251221T180000Z.backup', signal)).rejects.toMatchObject({
      code: 'backup.unfetched',
    });
  });
});

const at = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(0, 19).replace(/[-:]/g, '');

/** Makes a backup that the vault's identity opens. */
async function backupOf(clusterUid: string, name: string, createdAt = '', revision = '7'): Promise<void> {
  const state = await vault().read();
  const recipients = state.is === 'open' ? (state.recipients ?? []) : [];
  const bytes = Buffer.from('data of etcd');
  const content = Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]);
  const snapshot = { sizeBytes: content.length, content: Readable.from([content]) };
  const of = { cluster: 'lab', clusterUid, etcdClusterId: null, kubernetesVersion: '', revision };
  const note = { keelson: 'backup', version: 1, ...of, createdAt, member: 'etcd-0', etcdVersion: '3.6.8' } as const;
  const parts = { note, snapshot, recipients, configuration: '', onProgress: undefined };
  await writeBackup(name, parts, signal);
}

describe('the latest backup', () => {
  const here = process.cwd();
  let second: string;
  beforeEach(() => {
    second = mkdtempSync('/dev/shm/keelson-targets-');
    configure(`{ kind: folder, path: ${mounted} }, { kind: folder, path: ${second} }`);
    for (const name of readdirSync(mounted)) rmSync(join(mounted, name));
    process.chdir(folder);
  });
  afterEach(() => {
    process.chdir(here);
    rmSync(second, { recursive: true });
  });

  it('is of this cluster, and not from the future', async () => {
    const [mine, others, odd] = [`lab-${at(-3)}Z-1a2b3c4d`, `lab-${at(-1)}Z-5e6f7a8b`, `lab-${at(99)}Z-1a2b3c4d`];
    for (const name of [mine, others, odd]) await backupOf(UID, join(mounted, `${name}.backup`));
    const { backups, odd: left } = await listBackups(options(), signal);
    expect(backups.map(({ name }) => name)).toEqual([`${mine}.backup`]);
    expect(left?.map(({ name, because }) => [name, because])).toEqual([
      [`${odd}.backup`, 'future'],
      [`${others}.backup`, 'other-cluster'],
    ]);
    expect(await backupToRestore(options(), 'latest', signal)).toBe(join(folder, `${mine}.backup`));
  });

  it('of an EtcdCluster is not chosen over those from before a reset, until one of them is restored', async () => {
    // The file of an EtcdCluster cannot name a directory as its target.
    const spec = { backup: { schedule: '6h', to: [{ kind: 'folder', path: mounted }] } };
    const config = { metadata: { name: 'lab', namespace: 'default' }, spec } as unknown as sets.EtcdClusterConfig;
    using _read = vi.spyOn(sets, 'readEtcdCluster').mockResolvedValue(config);
    const latest = () => backupToRestore({ ...options(), vault: join(folder, '.keelson/lab') }, 'latest', signal);
    const named = (hours: number, uid: string) => `default.lab-${at(hours)}Z-${uid}.backup`;
    const [old, empty, restored] = [named(-3, '5e6f7a8b'), named(-2, '1a2b3c4d'), named(-1, '1a2b3c4d')];
    const refusal = { action: expect.stringContaining(`keelson restore ${old}`) };
    writeFileSync(join(mounted, old), '');
    mkdirSync(join(folder, '.keelson/lab/retired-5e6f7a8b-0000-4000-8000-000000000002'));
    await expect(latest()).rejects.toMatchObject(refusal);
    await backupOf(UID, join(mounted, empty));
    await expect(latest()).rejects.toMatchObject(refusal);
    await backupOf(UID, join(mounted, restored), '', String(Date.now() * 1000));
    expect(await latest()).toBe(join(folder, restored));
  });

  it('is not fetched with a wrong identity, and the error names the identity', async () => {
    await backupOf(UID, join(mounted, `lab-${at(-3)}Z.backup`));
    const identity = join(folder, 'other.txt');
    await makeIdentity(realFileSystem, identity, systemClock);
    const fetching = fetchBackup({ file, identity }, { name: 'latest', force: true }, signal);
    await expect(fetching).rejects.toMatchObject({
      code: 'vault.identity-wrong',
      message: expect.not.stringMatching(/download|unchecked/),
    });
  });

  it('is compared with the cluster’s backups in the working directory, except those that a restore has saved', async () => {
    const hour = (n: number) => `2026-12-21T0${n}:00:00Z`;
    const warnings = () => newerHere(OLD, options().identity, ['-f', 'a.yaml']);
    await backupOf(UID, OLD, hour(2));
    await backupOf(UID, 'lab-202612210100.backup', hour(1));
    await backupOf('another', 'lab-202612210900.backup', hour(9));
    for (const when of ['before', 'after']) await backupOf(UID, `lab-${when}-restore-20261221090000.backup`, hour(9));
    writeFileSync('etcd.yaml.backup', 'no backup');
    expect(await warnings()).toEqual([]);
    for (const n of [3, 4]) await backupOf(UID, `lab-202612210${n}00.backup`, hour(n));
    expect(await warnings()).toMatchObject([
      { action: expect.stringContaining('keelson restore lab-202612210400.backup -f a.yaml') },
    ]);
  });

  it('is the cluster’s own also where names do not tell', async () => {
    const [mine, others] = [`lab-${at(-3)}Z.backup`, `lab-${at(-1)}Z.backup`];
    await backupOf(UID, join(mounted, mine));
    await backupOf('5e6f7a8b-0000-4000-8000-000000000002', join(mounted, others));
    expect(await backupToRestore(options(), 'latest', signal)).toBe(join(folder, mine));
    expect(readdirSync(folder)).not.toContain(others);
  });

  it('comes from the next target when one has a damaged copy, also when that is here already', async () => {
    const name = `lab-${at(-3)}Z-1a2b3c4d.backup`;
    writeFileSync(join(mounted, name), 'damaged');
    await expect(backupToRestore(options(), 'latest', signal)).rejects.toMatchObject({ code: 'backup.damaged' });
    await backupOf(UID, join(second, name));
    for (const named of ['latest', name]) {
      writeFileSync(join(folder, name), 'damaged');
      await verifyBackup(await backupToRestore(options(), named, signal), options().identity);
    }
  });

  it('is fetched from the target that has a whole copy, and a damaged one is named when there is no other', async () => {
    const name = `lab-${at(-3)}Z-1a2b3c4d.backup`;
    const out = join(folder, 'fetched');
    const doubts: string[] = [];
    const request = { name: 'latest', out, force: true, onDoubt: (doubt: string) => doubts.push(doubt) };
    writeFileSync(join(mounted, name), 'damaged');
    await fetchBackup(options(), request, signal);
    expect(readFileSync(out, 'utf8')).toBe('damaged');
    expect(doubts).toEqual([expect.stringContaining(`${mounted}: its copy cannot be used`)]);
    await backupOf(UID, join(second, name));
    await fetchBackup(options(), request, signal);
    await verifyBackup(out, options().identity);
    expect(doubts).toHaveLength(1);
    expect(readdirSync(folder)).not.toContain('fetched.unchecked');
  });

  it('is not taken unasked when a target that cannot be seen may have a later one', async () => {
    configure(`{ kind: folder, path: ${mounted} }, { kind: folder, path: /nonexistent }`);
    const name = `lab-${at(-500)}Z-1a2b3c4d.backup`;
    await backupOf(UID, join(mounted, name));
    await expect(backupToRestore(options(), 'latest', signal)).rejects.toMatchObject({
      code: 'backup.unseen',
      message: expect.stringContaining('a later one may be on /nonexistent (/nonexistent is not there)'),
      details: { action: expect.stringContaining(`keelson restore ${name}`) },
    });
    const doubts: string[] = [];
    await backupToRestore(options(), 'latest', signal, (doubt) => doubts.push(doubt));
    // Nothing was due since this one. A person still hears what was not seen.
    const newest = `lab-${at(0)}Z-1a2b3c4d.backup`;
    await backupOf(UID, join(mounted, newest));
    expect(await backupToRestore(options(), 'latest', signal)).toContain(newest);
    await backupToRestore(options(), 'latest', signal, (doubt) => doubts.push(doubt));
    expect(doubts).toEqual([
      expect.stringContaining('a later one may be on /nonexistent'),
      expect.stringContaining('these targets could not be listed: /nonexistent (/nonexistent is not there)'),
    ]);
  });
});

it('credentials are asked for once, and again only to replace them', async () => {
  configure(
    '{ kind: s3, endpoint: "https://s3.example.com/", bucket: etcd }, { kind: ssh, url: "backup@10.0.0.9:/srv" }',
  );
  const asked: string[] = [];
  const ask = async (target: string) => {
    asked.push(target);
    return { id: 'me', secret: new Secret('a"b\\c') };
  };
  for (const replace of [false, false, true]) {
    const { targets } = await giveAccess(options(), { replace, ask });
    expect(targets).toEqual([
      { target: 'https://s3.example.com/etcd/', kind: 's3', ready: true, accessKeyId: 'me' },
      {
        target: 'backup@10.0.0.9:/srv',
        kind: 'ssh',
        ready: true,
        publicKey: expect.stringMatching(/^ecdsa-sha2-nistp256 /),
      },
    ]);
  }
  expect(asked).toEqual(['https://s3.example.com/etcd/', 'https://s3.example.com/etcd/']);
});

it('--replace makes another SSH key, and the one of before goes on where a target does not know it', async () => {
  configure('{ kind: ssh, url: "backup@10.0.0.9:/srv" }');
  const { key } = await createIssuer({ clock: systemClock }).createKeyPair('ecdsa-p256');
  await vault().storeBackupAccess('ssh', key);
  const give = async (replace: boolean) =>
    (await giveAccess(options(), { replace, ask: async () => null })).targets.map(({ publicKey }) => publicKey);
  const before = await give(false);
  const after = await give(true);
  expect(after).not.toEqual(before);
  expect(await give(false)).toEqual(after);
  const access = await vault().backupAccess();
  expect(Secret.valueOf(access.get('ssh-before') ?? new Secret(''))).toBe(Secret.valueOf(key));
});

it('an SSH target has to keep its host key, until --replace', async () => {
  configure('{ kind: ssh, url: "backup@10.0.0.9:/srv" }');
  const { key } = await createIssuer({ clock: systemClock }).createKeyPair('ecdsa-p256');
  await vault().storeBackupAccess('ssh', key);
  // Keeps and compares the server's key as sftp does.
  const sftp = `#!/bin/sh
for word; do case $word in UserKnownHostsFile=*) eval "known=\${word#*=}" ;; esac; done
[ -s "$known" ] || printf %s "$SERVER" >"$known"
[ "$(cat "$known")" = "$SERVER" ] || { echo 'Host key verification failed.' >&2; exit 255; }
`;
  writeFileSync(join(folder, 'sftp'), sftp, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
  const unseenAt = async (server: string) => {
    vi.stubEnv('SERVER', server);
    return (await listBackups(options(), signal)).unseen.map(({ why, action }) => `${why} ${action}`);
  };
  try {
    expect(await unseenAt('the first one')).toEqual([]);
    expect(await unseenAt('another one')).toEqual([
      expect.stringMatching(/^Host key verification failed\. .*keelson backup access --replace/),
    ]);
    await giveAccess(options(), { replace: true, ask: async () => null });
    expect(await unseenAt('another one')).toEqual([]);
  } finally {
    vi.unstubAllEnvs();
  }
});
