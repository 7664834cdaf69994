import { link, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { TarEntry } from '../../src/files/tar.ts';
import { ensureBase } from '../base-image.ts';
import { baseEntries } from '../bundle/base-entries.ts';
import { takeFromConda } from '../bundle/conda-program.ts';
import { type ImageSpec, writeImageArchive } from '../bundle/image-archive.ts';
import { cacheDir, ownArchitecture, type ReadyBundle } from '../bundle/index.ts';
import { cachedProgram } from '../bundle/program-cache.ts';
import { systemEntries } from '../bundle/system-entries.ts';
import { ensureProgram, modules, type ProgramName } from './programs.ts';

export type Image = Omit<ImageSpec, 'architecture'>;

export async function programAt(path: string, name = basename(path) as ProgramName): Promise<TarEntry> {
  return { type: 'file', path: path.slice(1), mode: 0o755, from: await ensureProgram(name) };
}

/** Returns an image with one program, under the name and at the path that its project's manifests use. */
export async function imageOf(reference: string, path: string): Promise<Image> {
  return { reference, entrypoint: [path], entries: [...systemEntries, await programAt(path)] };
}

export async function metallbImages(): Promise<Image[]> {
  const { version } = modules.metallb;
  return [
    await imageOf(`quay.io/metallb/controller:${version}`, '/controller'),
    await imageOf(`quay.io/metallb/speaker:${version}`, '/speaker'),
  ];
}

export function localPathImage(): Promise<Image> {
  const reference = `docker.io/rancher/local-path-provisioner:${modules['local-path'].version}`;
  return imageOf(reference, '/usr/bin/local-path-provisioner');
}

const TRAEFIK = '3.7.1';

/** Returns Traefik's image. Its Go module cannot be built by itself, so the program comes from conda-forge, which needs `micromamba`. */
export async function traefikImage(): Promise<Image> {
  const { path } = await cachedProgram(join(cacheDir(), 'ecosystem'), 'traefik', TRAEFIK, async (workDir, output) => {
    await takeFromConda([`traefik=${TRAEFIK}`], 'traefik', workDir, output);
    return TRAEFIK;
  });
  // The program needs the dynamic loader, which comes with any program of Debian.
  const libc = await baseEntries(await ensureBase(() => undefined), ownArchitecture(), {
    programs: ['/usr/bin/true'],
    plugins: [],
    links: {},
  });
  const program: TarEntry = { type: 'file', path: 'traefik', mode: 0o755, from: path };
  return {
    reference: `docker.io/library/traefik:v${TRAEFIK}`,
    entrypoint: ['/traefik'],
    entries: [...systemEntries, ...libc, program],
  };
}

/** Makes a copy of a bundle with these images added or replaced, and returns its directory. The copy is in the cache, so that its files can be hard links. */
export async function bundleWith({ dir, manifest }: ReadyBundle, images: readonly Image[]): Promise<string> {
  await mkdir(join(cacheDir(), 'ecosystem'), { recursive: true });
  const copy = await mkdtemp(join(cacheDir(), 'ecosystem', 'bundle-'));
  for (const { path } of [...manifest.files, ...manifest.images]) {
    await mkdir(dirname(join(copy, path)), { recursive: true });
    await link(join(dir, path), join(copy, path));
  }
  const added = [];
  for (const [n, image] of images.entries()) {
    const [name, path] = [image.reference, `images/added-${n}.tar`];
    const digest = await writeImageArchive(join(copy, path), { ...image, architecture: ownArchitecture() });
    added.push({ name, version: name.slice(name.lastIndexOf(':') + 1), path, ...digest });
  }
  const written = JSON.parse(await readFile(join(dir, 'bundle.json'), 'utf8')) as typeof manifest;
  const kept = written.images.filter(({ name }) => !images.some(({ reference }) => reference === name));
  await writeFile(join(copy, 'bundle.json'), JSON.stringify({ ...written, images: [...kept, ...added] }));
  return copy;
}
