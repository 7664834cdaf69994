import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { publishImage, writeTgz } from '../../../test/releases/publish.ts';
import { type Served, serveReleases } from '../../../test/releases/server.ts';
import { flannelImages, kubeadmImages, publishSmall, smallProgram, version } from '../../../test/releases/small.ts';
import { BundleManifest } from '../../desired/bundle.ts';
import { digestFile, sha256 } from '../../files/digest.ts';
import { type BundleRequest, createBundle } from './create.ts';
import { type Architecture, type BundleContent, sourcesOf } from './releases.ts';

const surroundings = {
  computer: { platform: 'linux', arch: 'x64' },
  patience: { pauseMs: 1, attempts: 3, longestMs: 1000 },
  silenceMs: 20_000,
};
const never = new AbortController().signal;

let folder: string;
let published: string;
let out: string;
let served: Served;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-bundle-'));
  published = join(folder, 'published');
  out = join(folder, 'bundle');
  served = await serveReleases(published);
});
afterEach(async () => {
  await served.close();
  await rm(folder, { recursive: true });
});

function publish(architecture?: Architecture, content?: BundleContent): Promise<void> {
  return publishSmall({ folder, published }, architecture, content);
}

function create(more: Partial<BundleRequest> = {}, signal = never, around: object = surroundings) {
  const hosts = ['dl.k8s.io', 'github.com', 'registry.k8s.io', 'ghcr.io', 'docker.io'];
  const request: BundleRequest = {
    kubernetesVersion: version,
    architecture: 'amd64',
    content: 'etcd',
    out,
    images: [],
    mirrors: hosts.map((host) => `${host}=${served.url}`),
    env: {},
    ...more,
  };
  return createBundle(request, signal, around);
}

async function manifestOf(directory = out): Promise<BundleManifest> {
  return BundleManifest.parse(JSON.parse(await readFile(join(directory, 'bundle.json'), 'utf8')));
}

describe('a bundle from releases', () => {
  it('holds the image for restores beside an image of etcd that has no etcdutl, also if an older keelson made it', async () => {
    await publish();
    const [old, further] = ['registry.k8s.io/etcd:3.6.4-0', 'registry.k8s.io/etcd:3.6.5-0'];
    for (const reference of [old, further]) {
      const config = JSON.stringify({ architecture: 'amd64', reference });
      await publishImage(published, { reference, architecture: 'amd64', config, layers: [join(folder, 'common')] });
    }
    await create({ images: [old] });
    const manifest = await manifestOf();
    const images = manifest.images.filter(({ name }) => name !== further);
    expect(images).toHaveLength(manifest.images.length - 1);
    await writeFile(join(out, 'bundle.json'), JSON.stringify({ ...manifest, images }));
    await create({ images: [old] });
    expect(await manifestOf()).toEqual(manifest);
  });

  it('holds binaries and images that are what bundle.json says, and nothing else', async () => {
    await publish('amd64', 'cluster');
    const report = await create({ content: 'cluster' });
    const manifest = await manifestOf();
    expect(manifest.images.map(({ name }) => name).toSorted()).toEqual([...kubeadmImages, ...flannelImages].toSorted());
    expect(manifest.files.map(({ install, version: of }) => `${install} ${of}`)).toEqual([
      '/usr/local/bin/age v1.3.2',
      '/opt/cni/bin/bridge v1.10.0',
      '/usr/local/bin/containerd v2.4.4',
      '/usr/local/bin/containerd-shim-runc-v2 v2.4.4',
      '/usr/local/bin/ctr v2.4.4',
      '/opt/cni/bin/flannel v1.9.1-flannel1',
      '/opt/cni/bin/host-local v1.10.0',
      '/usr/local/bin/kubeadm v1.36.3',
      '/usr/local/bin/kubectl v1.36.3',
      '/usr/local/bin/kubelet v1.36.3',
      '/opt/cni/bin/loopback v1.10.0',
      '/opt/cni/bin/portmap v1.10.0',
      '/usr/local/sbin/runc v1.6.1',
    ]);
    for (const { path, sha256: digest, sizeBytes } of [...manifest.files, ...manifest.images])
      expect(await digestFile(join(out, path))).toEqual({ sha256: digest, sizeBytes });
    for (const { path, name } of manifest.files) {
      expect((await stat(join(out, path))).mode & 0o777).toBe(0o755);
      if (name !== 'kubeadm')
        expect(await readFile(join(out, path), 'utf8')).toMatch(new RegExp(`^${name} for amd64\n`));
    }
    expect((await readdir(out)).toSorted()).toEqual(['bundle.json', 'files', 'images']);
    expect(report).toMatchObject({ directory: out, content: 'cluster', images: { length: 10 } });
    // The layer that all images share is fetched once.
    const blobs = served.requests.filter((line) => line.startsWith('GET /blobs/'));
    expect(new Set(blobs).size).toBe(blobs.length);
  });

  it('compares age with the recorded checksum, because its releases publish none', async () => {
    await publish();
    const files = await readdir(published, { recursive: true });
    for (const path of files.filter((one) => /age-v.*\.sha256$/.test(one))) await rm(join(published, path));
    await expect(create()).rejects.toMatchObject({
      code: 'bundle.checksum',
      message: expect.stringContaining('age-v'),
    });
  });

  it('needs nothing from anywhere when it is whole already, and mends a file that has changed', async () => {
    await publish();
    await create();
    const before = await manifestOf();
    served.requests.length = 0;
    expect(await create()).toMatchObject({ fetchedBytes: 0 });
    expect(served.requests).toEqual([]);
    await writeFile(join(out, 'files/runc'), 'changed');
    await rm(join(out, 'images/pause.tar'));
    await create();
    expect(await manifestOf()).toEqual(before);
    expect(served.requests.filter((line) => /kube|containerd|etcd/.test(line))).toEqual([]);
  });

  it('becomes one for whole clusters, and fetches only what is new', async () => {
    await publish('amd64', 'cluster');
    await create();
    served.requests.length = 0;
    await create({ content: 'cluster' });
    expect((await manifestOf()).images).toHaveLength(10);
    expect(served.requests.filter((line) => /\/(?:kubelet|runc|etcd|containerd)/.test(line))).toEqual([]);
  });

  it('takes further images, also those of the same last name', async () => {
    await publish();
    const others = ['docker.io/library/pause:1.0', 'quay.io/some/haproxy:2.8'];
    for (const reference of others)
      await publishImage(published, { reference, architecture: 'amd64', config: `{"of":"${reference}"}`, layers: [] });
    const mirrors = ['dl.k8s.io', 'github.com', 'registry.k8s.io', 'docker.io', 'quay.io'];
    await create({ images: others, mirrors: mirrors.map((host) => `${host}=${served.url}`) });
    expect((await manifestOf()).images.map(({ name, path }) => [name, path])).toEqual([
      ['docker.io/library/pause:1.0', 'images/docker.io-library-pause-1.0.tar'],
      ['registry.k8s.io/etcd:3.6.8-0', 'images/etcd.tar'],
      ['quay.io/some/haproxy:2.8', 'images/haproxy.tar'],
      ['registry.k8s.io/pause:3.10.2', 'images/pause.tar'],
    ]);
    await expect(create({ images: ['haproxy'] })).rejects.toMatchObject({ code: 'bundle.image' });
  });

  it('takes an image that is named by the digest of its index, and charts', async () => {
    await publish();
    await publishImage(published, {
      reference: 'ghcr.io/some/agent:1',
      architecture: 'amd64',
      config: '{}',
      layers: [],
    });
    const index = await readFile(join(published, 'manifests/some/agent/1'), 'utf8');
    const pinned = `ghcr.io/some/agent@sha256:${sha256(index)}`;
    await writeFile(join(folder, 'agent.tgz'), 'a chart');
    await create({ images: [pinned], charts: [join(folder, 'agent.tgz')] });
    expect((await manifestOf()).images).toContainEqual(
      expect.objectContaining({ name: pinned, path: 'images/agent.tar' }),
    );
    const archive = await readFile(join(out, 'images/agent.tar'), 'utf8');
    expect(archive).toContain(index);
    expect(archive).toContain(`"digest":"sha256:${sha256(index)}"`);
    expect(await readFile(join(out, 'charts/agent.tgz'), 'utf8')).toBe('a chart');
  });

  it('for another architecture asks the kubeadm that runs here', async () => {
    await publish('amd64');
    await publish('arm64');
    await create({ architecture: 'arm64' });
    expect(await readFile(join(out, 'files/kubelet'), 'utf8')).toMatch(/^kubelet for arm64/);
    expect((await manifestOf()).images.map(({ name }) => name)).toEqual(kubeadmImages.slice(-2).toReversed());
  });

  it('on a Mac learns the images from Kubernetes’ sources', async () => {
    await publish();
    const { url, checksumUrl } = sourcesOf(version);
    const [archive, checksum] = [url, checksumUrl].map((one) => join(published, new URL(one).pathname));
    const constants = '\tDefaultEtcdVersion = "3.6.8-0"\n\tCoreDNSVersion = "v1.14.2"\n\tPauseVersion = "3.10.2"\n';
    const path = 'cmd/kubeadm/app/constants/constants.go';
    await writeTgz(archive ?? '', [{ type: 'file', path, mode: 0o644, content: `const (\n${constants})\n` }]);
    await writeFile(checksum ?? '', (await digestFile(archive ?? '')).sha256);
    await create({}, never, { ...surroundings, computer: { platform: 'darwin', arch: 'arm64' } });
    expect((await manifestOf()).images.map(({ name }) => name)).toEqual(kubeadmImages.slice(-2).toReversed());
  });
});

describe('an interrupted or disturbed download', () => {
  it('goes on where it was, in the same run and in the next', async () => {
    await publish();
    const kubelet = `/release/${version}/bin/linux/amd64/kubelet`;
    const part = join(out, '.unfinished', `${sha256(smallProgram('kubelet', 'amd64'))}.part`);
    const holds = (bytes: number) => () =>
      vi.waitFor(async () => expect((await stat(part)).size).toBe(bytes), { timeout: 60_000 });
    served.cuts.set(kubelet, [
      { after: 1000, stored: holds(1000) },
      { after: 500, stored: holds(1500) },
    ]);
    await create();
    const asked = served.requests.filter((line) => line.startsWith(`GET ${kubelet}`) && !line.includes('sha256'));
    expect(asked).toEqual([`GET ${kubelet}`, `GET ${kubelet} bytes=1000-`, `GET ${kubelet} bytes=1500-`]);

    await rm(out, { recursive: true });
    served.cuts.set(kubelet, [{ after: 1000, stored: holds(1000) }]);
    const stop = new AbortController();
    served.fault = ({ url, headers }) => {
      if (url !== kubelet || headers.range === undefined) return false;
      stop.abort(new Error('enough'));
      return true;
    };
    await expect(create({}, stop.signal)).rejects.toThrow('enough');
    expect(await readdir(out)).not.toContain('bundle.json');
    served.fault = () => false;
    served.requests.length = 0;
    await create();
    expect(served.requests).toContain(`GET ${kubelet} bytes=1000-`);
    await manifestOf();
  });

  it('begins anew when the first half was of another file, and when the server knows no ranges', async () => {
    await publish();
    const digest = sha256(smallProgram('kubelet', 'amd64'));
    await mkdir(join(out, '.unfinished'), { recursive: true });
    await writeFile(join(out, '.unfinished', `${digest}.part`), 'something else');
    await create();
    await rm(out, { recursive: true });
    await mkdir(join(out, '.unfinished'), { recursive: true });
    await writeFile(join(out, '.unfinished', `${digest}.part`), 'kubelet for');
    served.fault = ({ headers }) => {
      delete headers.range;
      return false;
    };
    await create();
    expect(await readFile(join(out, 'files/kubelet'), 'utf8')).toBe(smallProgram('kubelet', 'amd64'));
  });

  it('is repeated after 429, 503 and silence, some times', async () => {
    await publish();
    const answers = [429, 503, 0];
    const ofTokens = [503, 429];
    served.fault = ({ url = '' }, response) => {
      const some = url.endsWith('/kubelet') ? answers : url.startsWith('/token') ? ofTokens : [];
      const status = some.shift();
      if (status === undefined) return false;
      if (status > 0) response.writeHead(status, { 'retry-after': '0' }).end();
      return true;
    };
    const impatient = create({}, never, { ...surroundings, silenceMs: 300 });
    await expect(impatient).rejects.toMatchObject({
      code: 'bundle.source',
      message: expect.stringContaining('silent'),
    });
    await create();
    served.fault = (_request, response) => {
      response.writeHead(429, { 'retry-after': '3600' }).end();
      return true;
    };
    await rm(out, { recursive: true });
    await expect(create()).rejects.toMatchObject({ code: 'bundle.source', message: expect.stringContaining('429') });
  });
});

describe('a bundle is refused', () => {
  it.each([
    ['a wrong checksum', 'kubelet.sha256', 'f'.repeat(64), 'bundle.checksum'],
    ['a checksum of another file', 'kubelet.sha256', `${'f'.repeat(64)}  kubectl`, 'bundle.checksum'],
    ['no checksum', 'kubelet.sha256', null, 'bundle.source'],
  ])('with %s', async (_what, file, text, code) => {
    await publish();
    const path = join(published, `release/${version}/bin/linux/amd64/${file}`);
    await (text === null ? rm(path) : writeFile(path, text));
    await expect(create()).rejects.toMatchObject({ code, message: expect.stringContaining('kubelet') });
    expect(await readdir(out)).not.toContain('bundle.json');
  });

  it('when a layer arrives changed, or the image is not for the architecture', async () => {
    await publish();
    const blobs = join(published, 'blobs');
    const [layer = ''] = (await readdir(blobs)).filter((name) => name.startsWith('sha256:'));
    const whole = await readFile(join(blobs, layer));
    await writeFile(
      join(blobs, layer),
      whole.map((byte, n) => (n === 40 ? byte ^ 1 : byte)),
    );
    await expect(create()).rejects.toMatchObject({ code: 'bundle.checksum' });
    await writeFile(join(blobs, layer), whole);
    await publish('arm64');
    await expect(create()).rejects.toMatchObject({ code: 'bundle.image', message: expect.stringContaining('amd64') });
  });

  it('where another bundle or other files are, and with a mistaken mirror or version', async () => {
    await publish();
    await create();
    await expect(create({ kubernetesVersion: 'v1.36.4' })).rejects.toMatchObject({ code: 'usage' });
    await expect(create({ architecture: 'arm64' })).rejects.toMatchObject({ code: 'usage' });
    await expect(create({ out: folder })).rejects.toMatchObject({ code: 'usage' });
    await expect(create({ kubernetesVersion: '1.36' })).rejects.toMatchObject({ code: 'usage' });
    await expect(create({ mirrors: ['dl.k8.io=http://127.0.0.1'] })).rejects.toMatchObject({ code: 'usage' });
  });

  it('while another run works in the directory', async () => {
    await publish();
    let second: Promise<unknown> | undefined;
    served.fault = () => {
      second ??= create().catch((error: unknown) => error);
      return false;
    };
    await create();
    expect(await second).toMatchObject({ code: 'bundle.busy' });
  });

  it('when kubeadm does not run', async () => {
    await publish();
    const path = join(published, `release/${version}/bin/linux/amd64/kubeadm`);
    await writeFile(path, '#!/bin/sh\nexit 3\n');
    await chmod(path, 0o755);
    await writeFile(`${path}.sha256`, (await digestFile(path)).sha256);
    await expect(create()).rejects.toMatchObject({ code: 'bundle.kubeadm' });
  });
});
