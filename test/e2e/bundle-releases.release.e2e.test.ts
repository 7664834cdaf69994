import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureBundle, type ReadyBundle } from '../../lab/bundle/index.ts';
import { digestFile } from '../../src/files/digest.ts';
import { releasesFor } from '../../src/operations/bundle/releases.ts';
import { type ServerCertificate, serverCertificate } from '../releases/certificate.ts';
import { publishArchive, publishRelease } from '../releases/publish.ts';
import { type Served, serveReleases } from '../releases/server.ts';
import { createTestCluster } from './harness.ts';
import { ended, type Running, startKeelson } from './keelson-process.ts';

// The binaries and images of the lab's own bundle, served as the projects serve their releases. What keelson makes of them has to be good for real machines.

let lab: ReadyBundle;
let folder: string;
let served: Served;
let certificate: ServerCertificate;
beforeAll(async () => {
  lab = await ensureBundle();
  const { dir: directory, manifest } = lab;
  folder = await mkdtemp(join(tmpdir(), 'keelson-releases-'));
  const published = join(folder, 'published');
  const { kubernetesVersion, architecture } = manifest;
  // The lab's bundle has no age, and this cluster makes no backups.
  for (const release of releasesFor(kubernetesVersion, architecture, 'etcd'))
    await publishRelease(published, release, (name) =>
      name === 'age' ? '/usr/bin/true' : join(directory, 'files', name),
    );
  for (const { name, path } of manifest.images)
    await publishArchive(published, join(directory, path), name, architecture);
  certificate = serverCertificate(folder);
  served = await serveReleases(published, certificate);
}, 3_600_000);
afterAll(async () => {
  await served?.close();
  if (folder !== undefined) await rm(folder, { recursive: true });
});

function create(): Running {
  const mirrors = ['dl.k8s.io', 'github.com', 'registry.k8s.io'].flatMap((host) => [
    '--mirror',
    `${host}=${served.url}`,
  ]);
  const { kubernetesVersion, architecture } = lab.manifest;
  const args = [
    'bundle',
    'create',
    '--kubernetes',
    kubernetesVersion,
    '--arch',
    architecture,
    '--out',
    'bundle',
    ...mirrors,
  ];
  return startKeelson([...args, '-o', 'json'], { cwd: folder, env: { NODE_EXTRA_CA_CERTS: certificate.caFile } });
}

it('Ctrl-C ends it, and leaves no bundle', async () => {
  let running: Running | null = null;
  served.fault = ({ url }) => {
    if (url?.endsWith('/kubelet') !== true) return false;
    running?.kill('SIGINT');
    return true;
  };
  running = create();
  const { exitCode, stderr } = await running.done;
  expect({ exitCode, stderr }).toEqual({ exitCode: 130, stderr: expect.stringContaining('"interrupted"') });
  expect(existsSync(join(folder, 'bundle/bundle.json'))).toBe(false);
  served.fault = () => false;
});

it('the same command resumes, and gives the same programs byte for byte', async () => {
  const { stdout } = ended(await create().done, 0);
  expect(JSON.parse(stdout)).toMatchObject({ kind: 'BundleReport', files: { length: lab.manifest.files.length } });
  for (const { path, sha256, sizeBytes } of lab.manifest.files)
    expect({ path, ...(await digestFile(join(folder, 'bundle', path))) }).toEqual({ path, sha256, sizeBytes });
});

it('a bare machine becomes an etcd with it', async () => {
  await using cluster = await createTestCluster({
    name: 'e2e-bundle-releases',
    source: 'bundle',
    machines: [{ name: 'etcd-0' }],
    config: (file) => {
      file.spec.software.bundle = join(folder, 'bundle');
    },
  });
  await cluster.install();
  const images = await cluster.machine('etcd-0').exec(['ctr', '-n', 'k8s.io', 'images', 'ls', '-q']);
  for (const { name } of lab.manifest.images) expect(images.stdout).toContain(name);
  const [member] = await cluster.gateways();
  await member?.put('try', 'value');
  expect(await member?.list('try')).toEqual(new Map([['try', 'value']]));
  // Nothing is left to do, so the machine holds what the bundle says.
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
});
