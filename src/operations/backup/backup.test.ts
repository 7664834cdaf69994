import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { type Shape, subjectOf } from '../../../test/scenarios/sim/world.ts';
import type { Ports } from '../../engine/types.ts';
import { hostId } from '../../model/ids.ts';
import type { EtcdAdmin } from '../../ports/etcd-admin.ts';
import type { Vault } from '../../ports/vault.ts';
import type { SimCluster } from '../../testing/sim/cluster.ts';
import { portWith } from '../../testing/world.ts';
import { backupIdentity } from '../../vault/backup.ts';
import { realFileSystem } from '../../vault/files.ts';
import { makeIdentity } from '../../vault/identity.ts';
import { systemClock } from '../open/local.ts';
import { createBackup, writeBackup } from './create.ts';
import { openBackup } from './open-backup.ts';
import { verifyBackup } from './verify.ts';

const shape: Shape = { members: 3, source: 'preinstalled' };
const signal = new AbortController().signal;

let folder: string;
let identityFile: string;
let file: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-backup-'));
  identityFile = join(folder, 'identity.txt');
  file = join(folder, 'lab.backup');
  await makeIdentity(realFileSystem, identityFile, systemClock);
});
afterEach(() => rm(folder, { recursive: true }));

/** Backs up a simulated cluster. `change` spoils what its etcd answers. */
async function backUp(
  change: (etcd: EtcdAdmin) => Partial<EtcdAdmin> = () => ({}),
  force = false,
  befalls: (sim: SimCluster) => void = () => {},
) {
  const sim = await runningCluster(shape, 1);
  befalls(sim);
  await sim.clock.advance(5_000);
  const process = sim.process();
  const ports = { ...process.ports, etcd: { ...process.ports.etcd, ...change(process.ports.etcd) } };
  const request = { out: file, force, configuration: 'kind: Cluster\n' };
  try {
    const made = createBackup({ ports, subject: subjectOf(shape), identityFile }, request, signal);
    return await sim.clock.drive(made);
  } finally {
    process.exit();
  }
}

describe('a backup', () => {
  it('has what a member that does not lead holds, and opens with the identity alone', async () => {
    const made = await backUp();
    expect(made).toMatchObject({ file, cluster: 'lab', etcdVersion: '3.6.8' });
    const { sizeBytes: _sizeBytes, ...contents } = made;
    expect(await verifyBackup(file, identityFile)).toMatchObject(contents);
    expect((await readFile(file, 'utf8')).slice(0, 21)).toBe('age-encryption.org/v1');
    expect((await readdir(folder)).toSorted()).toEqual(['identity.txt', 'lab.backup']);
  });

  it('does not come from a member whose data differs from that of the others', async () => {
    const { member } = await backUp();
    const spoil = (sim: SimCluster) => sim.etcd.corruption.spoil(sim.etcd.data(hostId(member))?.memberId ?? '', false);
    expect((await backUp(undefined, true, spoil)).member).not.toBe(member);
  });

  it('has cluster.yaml and the files that it names, which can be taken out on another computer', async () => {
    await mkdir(join(folder, 'site/patches'), { recursive: true });
    await writeFile(join(folder, 'site/patches/kubeletconfiguration0+merge.yaml'), 'maxPods: 50\n');
    await writeFile(join(folder, 'cni.yaml'), 'kind: Namespace\n');
    const sim = await runningCluster(shape, 1);
    const { config, ...subject } = subjectOf(shape);
    const { spec } = config;
    const network = { ...spec.network, cni: { kind: 'manifest' as const, manifests: ['../cni.yaml', './gone.yaml'] } };
    const named = { ...config, spec: { ...spec, network, kubeadm: { ...spec.kubeadm, patches: './patches' } } };
    const process = sim.process();
    const context = { ports: process.ports, subject: { ...subject, config: named }, identityFile };
    const configuration = `spec: { network: { cni: { manifests: [../cni.yaml] } }, kubeadm: { patches: ./patches } }\n`;
    const request = { out: file, force: false, configuration };
    await sim.clock.drive(createBackup({ ...context, folder: join(folder, 'site') }, request, signal));
    process.exit();
    const to = join(folder, 'new');
    expect((await openBackup(file, to, identityFile)).toSorted()).toEqual(
      ['cluster.yaml', 'outside/cni.yaml', 'patches/kubeletconfiguration0+merge.yaml'].map((path) => join(to, path)),
    );
    expect(await readFile(join(to, 'patches/kubeletconfiguration0+merge.yaml'), 'utf8')).toBe('maxPods: 50\n');
    await expect(openBackup(file, to, identityFile)).rejects.toMatchObject({ code: 'usage' });
  });

  it('gives nothing that its cluster.yaml does not name, and no hidden file in its own place', async () => {
    await backUp();
    const {
      file: _file,
      databaseBytes: _bytes,
      databaseSha256: _sha256,
      ...contents
    } = await verifyBackup(file, identityFile);
    const { recipients } = await backupIdentity(identityFile);
    const data = Buffer.from('data');
    const content = Readable.from([Buffer.concat([data, createHash('sha256').update(data).digest()])]);
    const files = { '.bash_login': 'x', '.keelson/lab/known_hosts': 'x', 'cni.yaml': 'named', '.hidden.yaml': 'named' };
    const parts = {
      note: { keelson: 'backup', version: 1, ...contents } as const,
      snapshot: { sizeBytes: 36, content },
      recipients,
      configuration: 'spec: { network: { cni: { manifests: [./cni.yaml, .hidden.yaml] } } }\n',
      files,
      onProgress: undefined,
    };
    await writeBackup(join(folder, 'forged'), parts, signal);
    const to = join(folder, 'home');
    expect((await openBackup(join(folder, 'forged'), to, identityFile)).toSorted()).toEqual(
      ['cluster.yaml', 'cni.yaml', 'outside/.hidden.yaml'].map((path) => join(to, path)),
    );
  });

  it('replaces no file unless it is told to', async () => {
    await writeFile(file, 'mine');
    await expect(backUp()).rejects.toMatchObject({ code: 'usage' });
    expect(await readFile(file, 'utf8')).toBe('mine');
    await backUp(undefined, true);
    await verifyBackup(file, identityFile);
  });

  it('gets its default name in an existing directory, where git ignores it', async () => {
    await mkdir(join(folder, '.keelson'));
    file = folder;
    expect((await backUp()).file.replace(folder, '')).toMatch(/^\/lab-\d{12}\.backup$/);
    expect(await readFile(join(folder, '.gitignore'), 'utf8')).toBe('/*.backup\n');
  });

  it('is refused before the work begins when its directory is not there', async () => {
    file = join(folder, 'none', 'lab.backup');
    await expect(backUp(undefined, true)).rejects.toMatchObject({ code: 'backup.unwritten' });
    expect(await readdir(folder)).toEqual(['identity.txt']);
  });

  it('has what the survivors still know when the quorum is lost, and says so', async () => {
    const made = await backUp(undefined, false, (sim) => {
      sim.powerOff(hostId('etcd-0'));
      sim.powerOff(hostId('etcd-1'));
    });
    expect(made).toMatchObject({ member: 'etcd-2', partial: true });
    await verifyBackup(file, identityFile);
  });

  it('says why nobody serves it', async () => {
    const silence = backUp(undefined, false, (sim) => {
      for (const name of ['etcd-0', 'etcd-1', 'etcd-2']) sim.powerOff(hostId(name));
    });
    await expect(silence).rejects.toMatchObject({
      code: 'backup.member',
      message: expect.stringMatching(/^no member of etcd answers; etcd-0: ./),
    });
  });

  it('takes the next member when one gives nothing', async () => {
    const asked: string[] = [];
    const made = await backUp((etcd) => ({
      snapshot: async (endpoint, until) => {
        asked.push(endpoint.host);
        if (asked.length === 1) return { is: 'failed', reason: 'timeout', message: 'no answer' };
        return etcd.snapshot(endpoint, until);
      },
    }));
    expect(asked).toHaveLength(2);
    expect(made.member).toBe(asked[1]);
  });

  it('opens no snapshot on a member whose read fails', async () => {
    let failing: string | undefined;
    const asked: string[] = [];
    const made = await backUp((etcd) => ({
      get: async (endpoint, key, ...rest) => {
        if (key !== 'keelson' || failing !== undefined) return etcd.get(endpoint, key, ...rest);
        failing = endpoint.host;
        return { is: 'failed', reason: 'timeout', message: 'no answer' };
      },
      snapshot: (endpoint, until) => {
        asked.push(endpoint.host);
        return etcd.snapshot(endpoint, until);
      },
    }));
    expect(failing).toBeDefined();
    expect(made.member).not.toBe(failing);
    expect(asked).toEqual([made.member]);
  });

  it.each([
    ['the connection ends', (all: Uint8Array) => all.subarray(0, 40)],
    ['a byte arrives wrong', (all: Uint8Array) => flipped(all, 10)],
  ])('leaves nothing behind when %s', async (_when, spoil) => {
    const change = (etcd: EtcdAdmin): Partial<EtcdAdmin> => ({
      snapshot: async (endpoint, until) => {
        const reply = await etcd.snapshot(endpoint, until);
        if (reply.is === 'failed') return reply;
        const { sizeBytes, content } = reply.value;
        return { ...reply, value: { sizeBytes, content: pieces(spoil(await whole(content))) } };
      },
    });
    await expect(backUp(change)).rejects.toMatchObject({ code: 'backup.member' });
    expect(await readdir(folder)).toEqual(['identity.txt']);
  });
});

describe('verify', () => {
  it('finds any byte that has changed, and a file that ends too early', async () => {
    await backUp();
    const good = await readFile(file);
    for (const at of [0, 250, Math.floor(good.length / 2), good.length - 1]) {
      await writeFile(file, flipped(good, at));
      await expect(verifyBackup(file, identityFile), `byte ${at}`).rejects.toMatchObject({
        code: 'backup.damaged',
        message: expect.stringMatching(/is not a backup|is cut short, or a byte|checksum/),
      });
    }
    for (const length of [0, 100, good.length - 1]) {
      await writeFile(file, good.subarray(0, length));
      await expect(verifyBackup(file, identityFile), `${length} bytes`).rejects.toMatchObject({
        code: 'backup.damaged',
      });
    }
  });

  it('says so when another identity opens it, and when there is no file', async () => {
    await backUp();
    const other = join(folder, 'other.txt');
    await makeIdentity(realFileSystem, other, systemClock);
    await expect(verifyBackup(file, other)).rejects.toMatchObject({ code: 'vault.identity-wrong' });
    const none = join(folder, 'none');
    for (const identity of [identityFile, none])
      await expect(verifyBackup(none, identity)).rejects.toMatchObject({ code: 'usage' });
  });
});

it('before the first apply there is nothing to save, and no identity that could be put back', async () => {
  const vault = portWith<Vault>('vault', { read: async () => ({ is: 'absent' }) });
  const ports = portWith<Ports>('ports', { vault, clock: systemClock });
  const from = { ports, subject: subjectOf(shape), identityFile: join(folder, 'none') };
  const made = createBackup(from, { out: file, force: false, configuration: '' }, signal);
  await expect(made).rejects.toMatchObject({ code: 'vault.absent', action: expect.stringContaining('keelson apply') });
});

function flipped(bytes: Uint8Array, at: number): Uint8Array {
  return bytes.map((byte, n) => (n === at ? byte ^ 1 : byte));
}

async function whole(content: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const found: Uint8Array[] = [];
  for await (const piece of content) found.push(piece);
  return Buffer.concat(found);
}

async function* pieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
