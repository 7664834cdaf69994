import { execFileSync } from 'node:child_process';
import { createReadStream, createWriteStream } from 'node:fs';
import { appendFile, copyFile, link, mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { digestFile, sha256 } from '../../src/files/digest.ts';
import { type TarEntry, tarBytes } from '../../src/files/tar.ts';
import { parseReference } from '../../src/operations/bundle/registry.ts';
import type { Release } from '../../src/operations/bundle/releases.ts';

/** Writes a release file as its project publishes it, with the checksum beside it. `programOf` returns where a program lies. */
export async function publishRelease(folder: string, release: Release, programOf: (name: string) => string) {
  const path = join(folder, new URL(release.url).pathname);
  await mkdir(dirname(path), { recursive: true });
  const [first] = release.programs;
  if (first !== undefined && first.member === undefined) {
    const program = programOf(first.name);
    await link(program, path).catch(() => copyFile(program, path));
  } else {
    const entries = release.programs.map(
      ({ name, member = name }): TarEntry => ({ type: 'file', path: member, mode: 0o755, from: programOf(name) }),
    );
    await writeTgz(path, [{ type: 'directory', path: '.', mode: 0o755 }, ...entries]);
  }
  const { sha256: digest } = await digestFile(path);
  const checksum = join(folder, new URL(release.checksumUrl).pathname);
  // dl.k8s.io has the digest alone; the others write what sha256sum prints.
  // A list of several files grows with each.
  if (release.url.includes('dl.k8s.io')) await writeFile(checksum, digest);
  else await appendFile(checksum, `${digest}  ${basename(path)}\n`);
}

export async function writeTgz(path: string, entries: readonly TarEntry[]): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await pipeline(Readable.from(tarBytes(entries)), createGzip({ level: 1 }), createWriteStream(path));
}

export interface ImageToPublish {
  readonly reference: string;
  readonly architecture: string;
  /** The text of the image's configuration. */
  readonly config: string;
  /** Where the layers lie, each a tar. */
  readonly layers: readonly string[];
}

/** Puts an image into the registry's folder: behind a list of platforms, its layers compressed. Returns the digest of its manifest. */
export async function publishImage(folder: string, { reference, architecture, config, layers }: ImageToPublish) {
  const { repository, tag } = parseReference(reference);
  const manifests = join(folder, 'manifests', repository);
  await mkdir(manifests, { recursive: true });
  await mkdir(join(folder, 'blobs'), { recursive: true });
  const docker = 'application/vnd.docker';
  const described = [];
  for (const layer of layers) {
    const packed = join(folder, 'blobs', `packed-${basename(layer)}`);
    await pipeline(createReadStream(layer), createGzip({ level: 1 }), createWriteStream(packed));
    const { sha256: digest, sizeBytes } = await digestFile(packed);
    await copyFile(packed, join(folder, 'blobs', `sha256:${digest}`));
    described.push({ mediaType: `${docker}.image.rootfs.diff.tar.gzip`, size: sizeBytes, digest: `sha256:${digest}` });
  }
  await writeFile(join(folder, 'blobs', `sha256:${sha256(config)}`), config);
  const manifest = JSON.stringify({
    schemaVersion: 2,
    mediaType: `${docker}.distribution.manifest.v2+json`,
    config: {
      mediaType: `${docker}.container.image.v1+json`,
      size: Buffer.byteLength(config),
      digest: `sha256:${sha256(config)}`,
    },
    layers: described,
  });
  const digest = `sha256:${sha256(manifest)}`;
  const mediaType = `${docker}.distribution.manifest.v2+json`;
  const other = { mediaType, size: 1, digest: `sha256:${'0'.repeat(64)}`, platform: { os: 'windows', architecture } };
  const ours = { mediaType, size: manifest.length, digest, platform: { os: 'linux', architecture } };
  const index = {
    schemaVersion: 2,
    mediaType: `${docker}.distribution.manifest.list.v2+json`,
    manifests: [other, ours],
  };
  await writeFile(join(manifests, digest), manifest);
  await writeFile(join(manifests, tag), JSON.stringify(index));
  await writeFile(join(manifests, `sha256:${sha256(JSON.stringify(index))}`), JSON.stringify(index));
  return digest;
}

/** Publishes an image of the lab's bundle, which is an archive as `docker save` writes it. */
export async function publishArchive(folder: string, archive: string, reference: string, architecture: string) {
  const unpacked = join(folder, 'unpacked', basename(archive));
  await mkdir(unpacked, { recursive: true });
  execFileSync('tar', ['--extract', '--directory', unpacked, '--file', archive]);
  const text = await readFile(join(unpacked, 'manifest.json'), 'utf8');
  const [image] = JSON.parse(text) as { Config: string; Layers: string[] }[];
  if (image === undefined) throw new Error(`${archive} holds no image`);
  const config = await readFile(join(unpacked, image.Config), 'utf8');
  const layers = image.Layers.map((layer) => join(unpacked, layer));
  return publishImage(folder, { reference, architecture, config, layers });
}
