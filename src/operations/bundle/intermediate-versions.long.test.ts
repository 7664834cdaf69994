import { cp, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { type Served, serveReleases } from '../../../test/releases/server.ts';
import { publishSmall } from '../../../test/releases/small.ts';
import { BundleManifest } from '../../desired/bundle.ts';
import { digestFile } from '../../files/digest.ts';
import { type BundleRequest, createBundle } from './create.ts';

const surroundings = {
  computer: { platform: 'linux', arch: 'x64' },
  patience: { pauseMs: 1, attempts: 2, longestMs: 1000 },
  silenceMs: 20_000,
};
const never = new AbortController().signal;

let folder: string;
let published: string;
let out: string;
let served: Served;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-way-'));
  published = join(folder, 'published');
  served = await serveReleases(published);
  for (const version of ['v1.34.9', 'v1.35.6', 'v1.36.3'])
    await publishSmall({ folder, published }, 'amd64', 'cluster', version);
});
beforeEach(async () => {
  out = await mkdtemp(join(folder, 'bundle-'));
  served.requests.length = 0;
  await announce('v1.34.9');
  await announce('v1.35.6');
});
afterAll(async () => {
  await served.close();
  await rm(folder, { recursive: true });
});

/** Publishes which release of a minor version is the newest. */
async function announce(version: string): Promise<void> {
  const file = join(published, `release/stable-${version.replace(/^v(.*)\.\d+$/, '$1')}.txt`);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, `${version}\n`);
}

function create(more: Partial<BundleRequest> = {}, signal = never) {
  const hosts = ['dl.k8s.io', 'github.com', 'registry.k8s.io', 'ghcr.io', 'docker.io'];
  const request: BundleRequest = {
    kubernetesVersion: 'v1.36.3',
    from: 'v1.33.13',
    architecture: 'amd64',
    content: 'cluster',
    out,
    images: [],
    mirrors: hosts.map((host) => `${host}=${served.url}`),
    env: {},
    ...more,
  };
  return createBundle(request, signal, surroundings);
}

/** Reads a bundle, and checks that each of its files is what `bundle.json` says. */
async function wholeVersion(directory: string): Promise<string> {
  const manifest = BundleManifest.parse(JSON.parse(await readFile(join(directory, 'bundle.json'), 'utf8')));
  for (const { path, sha256, sizeBytes } of [...manifest.files, ...manifest.images])
    expect(await digestFile(join(directory, path))).toEqual({ sha256, sizeBytes });
  expect(manifest.images.map(({ name }) => name)).toContain(
    `registry.k8s.io/kube-apiserver:${manifest.kubernetesVersion}`,
  );
  return manifest.kubernetesVersion;
}

async function versionsIn(directory: string): Promise<readonly string[]> {
  const way = (await readdir(join(directory, 'way'))).toSorted();
  return Promise.all([...way.map((name) => join(directory, 'way', name)), directory].map(wholeVersion));
}

it('one directory holds the newest release of each minor version on the way, and fetches and stores what they share once', async () => {
  const report = await create();
  expect(await versionsIn(out)).toEqual(['v1.34.9', 'v1.35.6', 'v1.36.3']);
  expect(report).toMatchObject({
    kubernetesVersion: 'v1.36.3',
    way: [{ kubernetesVersion: 'v1.34.9' }, { kubernetesVersion: 'v1.35.6' }],
  });
  const containerd = served.requests.filter((line) => /containerd-static.*gz$/.test(line));
  expect(containerd).toHaveLength(1);
  expect((await stat(join(out, 'files/containerd'))).nlink).toBe(3);
  expect((await stat(join(out, 'images/etcd.tar'))).nlink).toBe(3);
  expect((await stat(join(out, 'files/kubelet'))).nlink).toBe(1);
  const copy = join(folder, 'usb');
  await cp(out, copy, { recursive: true });
  expect(await versionsIn(copy)).toEqual(['v1.34.9', 'v1.35.6', 'v1.36.3']);
});

it('an interrupted run goes on with the versions that it has begun, although newer ones are out', async () => {
  const stop = new AbortController();
  served.fault = ({ url }) => {
    if (url?.includes('/v1.35.6/') !== true) return false;
    stop.abort(new Error('enough'));
    return true;
  };
  await expect(create({}, stop.signal)).rejects.toThrow('enough');
  expect(await readdir(out)).toEqual(['way']);
  served.fault = () => false;
  await announce('v1.34.10');
  await announce('v1.35.7');
  served.requests.length = 0;
  await create();
  expect(await versionsIn(out)).toEqual(['v1.34.9', 'v1.35.6', 'v1.36.3']);
  expect(served.requests.filter((line) => line.includes('/v1.34.9/'))).toEqual([]);
  served.requests.length = 0;
  expect(await create()).toMatchObject({ fetchedBytes: 0, way: [{ fetchedBytes: 0 }, { fetchedBytes: 0 }] });
  expect(served.requests).toEqual([]);
});

it('a bundle that is there already gets the versions on the way', async () => {
  await create({ from: undefined });
  served.requests.length = 0;
  await create({ from: 'v1.34.2' });
  expect(await versionsIn(out)).toEqual(['v1.35.6', 'v1.36.3']);
  expect(served.requests.filter((line) => /containerd|v1\.36\.3/.test(line))).toEqual([]);
});

it('takes the versions that are named, also where the newest one is not known', async () => {
  await rm(join(published, 'release/stable-1.34.txt'));
  await expect(create()).rejects.toMatchObject({
    code: 'bundle.source',
    message: expect.stringContaining('cannot look up the latest patch release of Kubernetes v1.34'),
    details: expect.objectContaining({ action: expect.stringContaining('--through v1.34.PATCH') }),
  });
  await create({ through: ['v1.34.9'] });
  expect(await versionsIn(out)).toEqual(['v1.34.9', 'v1.35.6', 'v1.36.3']);
});

it.each<[string, Partial<BundleRequest>, RegExp]>([
  ['the way back', { from: 'v1.36.4' }, /--from v1\.36\.4 is not older than v1\.36\.3/],
  ['a version outside of the way', { through: ['v1.33.14'] }, /v1\.33\.14 does not belong to a minor version between/],
  ['versions on the way from nowhere', { from: undefined, through: ['v1.35.6'] }, /--through needs --from/],
  ['a version that is none', { from: '1.33' }, /1\.33 is not a release/],
])('refuses %s', async (_what, more, message) => {
  await expect(create(more)).rejects.toMatchObject({ code: 'usage', message: expect.stringMatching(message) });
  expect(served.requests).toEqual([]);
});
