import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { serveReleases } from '../../test/releases/server.ts';
import { publishSmall } from '../../test/releases/small.ts';
import { run } from './testing/run.ts';

let folder: string;
let out: string;
let served: Awaited<ReturnType<typeof serveReleases>>;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-cli-bundle-'));
  out = join(folder, 'bundle');
  const published = join(folder, 'published');
  await publishSmall({ folder, published });
  served = await serveReleases(published);
});
afterEach(async () => {
  await served.close();
  await rm(folder, { recursive: true });
});

function create(...more: readonly string[]) {
  const mirrors = ['dl.k8s.io', 'github.com', 'registry.k8s.io'].flatMap((host) => [
    '--mirror',
    `${host}=${served.url}`,
  ]);
  return run(['bundle', 'create', '--out', out, '--kubernetes', 'v1.36.3', ...mirrors, ...more]);
}

it('tells each program and image as it comes, then the whole', async () => {
  const { code, out: said, err } = await create();
  expect(code).toBe(0);
  const lines = err.trimEnd().split('\n');
  expect(lines).toHaveLength(13);
  expect(lines).toContain('kubelet v1.36.3 (87.9 KiB)');
  expect(lines).toContainEqual(expect.stringMatching(/^registry\.k8s\.io\/etcd:3\.6\.8-0 \(\d/));
  expect(said).toMatch(
    /bundle is whole: Kubernetes v1\.36\.3 for machines of etcd on amd64, 11 programs and 2 images, .* KiB\nnext: keelson init --bundle /,
  );
  expect(await create()).toMatchObject({ code: 0, out: expect.stringContaining('is whole already'), err: '' });
});

it('init names the bundle’s newest flannel if the bundle lacks the default one', async () => {
  const image = async () => {
    const { out: text } = await run([
      'init',
      '-f',
      '-',
      '--name',
      'lab',
      '--control-plane',
      'cp=10.0.0.1',
      '--bundle',
      out,
    ]);
    return /image: (.*)/.exec(text)?.[1];
  };
  expect(await image()).toBeUndefined();
  await create();
  const file = join(out, 'bundle.json');
  const manifest = JSON.parse(await readFile(file, 'utf8'));
  for (const version of ['0.26.10', '0.26.7'])
    manifest.images.push({
      ...manifest.images[0],
      name: `ghcr.io/flannel-io/flannel:v${version}`,
      version,
      path: `images/${version}.tar`,
    });
  await writeFile(file, JSON.stringify(manifest));
  expect(await image()).toBe('ghcr.io/flannel-io/flannel:v0.26.10');
});

it('as JSON is a document, and an error has its code', async () => {
  const { out: said } = await create('-o', 'json');
  expect(JSON.parse(said)).toMatchObject({
    kind: 'BundleReport',
    directory: out,
    kubernetesVersion: 'v1.36.3',
    files: { length: 11 },
    images: [{ name: 'registry.k8s.io/etcd:3.6.8-0', version: '3.6.8' }, { name: 'registry.k8s.io/pause:3.10.2' }],
  });
  const refused = await create('-o', 'json', '--kubernetes', 'v1.30.0');
  expect(refused).toMatchObject({ code: 1, out: '', err: expect.stringContaining('"code":"usage"') });
});

it('with --from tells of each bundle on the way, and how to use them', async () => {
  await publishSmall({ folder, published: join(folder, 'published') }, 'amd64', 'etcd', 'v1.35.6');
  const { code, out: said, err } = await create('--from', 'v1.34.2', '--through', 'v1.35.6');
  expect(code).toBe(0);
  expect(err.split('\n').filter((line) => line.startsWith('the bundle'))).toEqual([
    'the bundle of Kubernetes v1.35.6',
    'the bundle of Kubernetes v1.36.3',
  ]);
  expect(said).toMatch(
    /bundle\/way\/v1\.35\.6 is whole: .*\n.*bundle is whole: .*\nnext: write v1\.36\.3 into spec\.kubernetesVersion, and this last directory into spec\.software\.bundle\n$/,
  );
});

it('has the patch version of etcd that an upgrade to 1.37 passes through', async () => {
  await publishSmall({ folder, published: join(folder, 'published') }, 'amd64', 'etcd', 'v1.37.3');
  const { out: said } = await create('--kubernetes', 'v1.37.3', '-o', 'json');
  expect(JSON.parse(said).images).toContainEqual(expect.objectContaining({ name: 'registry.k8s.io/etcd:v3.6.11' }));
});
