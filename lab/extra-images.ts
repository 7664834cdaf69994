import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TarEntry } from '../src/files/tar.ts';
import { buildGoProgram } from './bundle/go-program.ts';
import { writeImageArchive } from './bundle/image-archive.ts';
import { cacheDir, ownArchitecture } from './bundle/index.ts';
import { cachedProgram } from './bundle/program-cache.ts';
import { systemEntries } from './bundle/system-entries.ts';
import type { Image } from './ecosystem/images.ts';
import type { Machine } from './machine.ts';

/** Gives machines the image of another etcd than that of their Kubernetes: `v3.5.36`. */
export async function addEtcdImage(machines: readonly Machine[], version: string): Promise<void> {
  const entries = [
    await programEntry('etcd', 'go.etcd.io/etcd/server/v3', version),
    await programEntry('etcdctl', 'go.etcd.io/etcd/etcdctl/v3', version),
  ];
  await addImage(machines, imageWith(`registry.k8s.io/etcd:${version.slice(1)}-0`, entries));
}

/** Gives machines an image of metrics-server under this name. */
export async function addMetricsServerImage(machines: readonly Machine[], reference: string): Promise<void> {
  await addImage(machines, await metricsServerImage(reference));
}

/** Returns an image of metrics-server. The program is built from the version in the name's tag. */
export async function metricsServerImage(reference: string): Promise<Image> {
  const [module, version] = ['sigs.k8s.io/metrics-server', reference.slice(reference.lastIndexOf(':') + 1)];
  return imageWith(reference, [await programEntry('metrics-server', module, version, '/cmd/metrics-server')]);
}

async function programEntry(name: string, path: string, version: string, below = ''): Promise<TarEntry> {
  const module = { path, version, versionVariables: [] };
  const build = { module, package: `${path}${below}`, architecture: ownArchitecture() };
  const program = await cachedProgram(join(cacheDir(), 'ecosystem'), name, build, async (workDir, output) => {
    await buildGoProgram(build, workDir, output);
    return version;
  });
  return { type: 'file', path: `usr/local/bin/${name}`, mode: 0o755, from: program.path };
}

/** The first program is the image's entry point. */
function imageWith(reference: string, programs: readonly TarEntry[]): Image {
  return { reference, entrypoint: [`/${programs[0]?.path}`], entries: [...systemEntries, ...programs] };
}

export async function addImage(machines: readonly Machine[], image: Image): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'keelson-image-'));
  try {
    const archive = join(folder, 'image.tar');
    await writeImageArchive(archive, { ...image, architecture: ownArchitecture() });
    for (const machine of machines) await importImage(machine, archive);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Brings an image to a machine, where there may be no internet to pull it from. */
export async function importImage(machine: Machine, archive: string): Promise<void> {
  const stdin = await readFile(archive);
  await machine.exec(['ctr', '--namespace=k8s.io', 'images', 'import', '-'], { stdin, timeoutMs: 600_000 });
}
