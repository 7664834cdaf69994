import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TarEntry } from '../src/files/tar.ts';
import { buildGoProgram } from './bundle/go-program.ts';
import { writeImageArchive } from './bundle/image-archive.ts';
import { imageContent } from './bundle/image-content.ts';
import { cacheDir, ownArchitecture } from './bundle/index.ts';
import { cachedProgram } from './bundle/program-cache.ts';
import { systemEntries } from './bundle/system-entries.ts';
import type { Image } from './ecosystem/images.ts';
import type { Machine } from './machine.ts';

/** Gives machines the image of another etcd than that of their Kubernetes: `v3.5.36`. */
export async function addEtcdImage(machines: readonly Machine[], version: string): Promise<void> {
  const packages = { etcd: 'server', etcdctl: 'etcdctl', etcdutl: 'etcdutl' };
  const build = (name: string) =>
    goProgram(name, `go.etcd.io/etcd/${packages[name as keyof typeof packages]}/v3`, version);
  await addImage(machines, await imageWith(`registry.k8s.io/etcd:${version.slice(1)}-0`, Object.keys(packages), build));
}

/** Gives machines an image of metrics-server under this name. */
export async function addMetricsServerImage(machines: readonly Machine[], reference: string): Promise<void> {
  await addImage(machines, await metricsServerImage(reference));
}

/** Returns an image of metrics-server. The program is built from the version in the name's tag. */
export async function metricsServerImage(reference: string): Promise<Image> {
  const [module, version] = ['sigs.k8s.io/metrics-server', reference.slice(reference.lastIndexOf(':') + 1)];
  return imageWith(reference, ['metrics-server'], (name) => goProgram(name, module, version, '/cmd/metrics-server'));
}

async function goProgram(name: string, path: string, version: string, below = ''): Promise<string> {
  const module = { path, version, versionVariables: [] };
  const build = { module, package: `${path}${below}`, architecture: ownArchitecture() };
  const program = await cachedProgram(join(cacheDir(), 'ecosystem'), name, build, async (workDir, output) => {
    await buildGoProgram(build, workDir, output);
    return version;
  });
  return program.path;
}

/** Returns an image with those of the named programs that upstream's image has. `fileOf` makes a program, and returns its path on this computer. */
export async function imageWith(
  reference: string,
  names: readonly string[],
  fileOf: (name: string) => Promise<string>,
): Promise<Image> {
  const recipe = { name: reference, programs: Object.fromEntries(names.map((name) => [name, name])) };
  const { programs, start } = imageContent(recipe, reference);
  const entries: TarEntry[] = [...systemEntries];
  for (const { name, path } of programs)
    entries.push({ type: 'file', path: path.slice(1), mode: 0o755, from: await fileOf(name) });
  return { reference, entries, ...start };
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
