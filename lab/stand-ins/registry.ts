import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { sha256 } from '../../src/files/digest.ts';
import { newFlannel } from '../../src/model/components.ts';
import type { ReadyBundle } from '../bundle/index.ts';
import { sandboxNames } from '../bundle/store.ts';
import { run } from '../command.ts';
import type { FileServer } from '../file-server.ts';

const OCI = 'application/vnd.oci.image';

/** Lays out all images of these bundles on the server. */
export async function publishBundles(server: FileServer, bundles: readonly ReadyBundle[]): Promise<void> {
  // The lab's pause also answers to the tags that each containerd asks for by default, and its flannel to the tags that init writes.
  const otherTags = ['registry.k8s.io/pause:3.10.2', ...sandboxNames, ...Object.values(newFlannel)];
  const withoutTag = (name: string): string => name.slice(0, name.lastIndexOf(':'));
  for (const { dir, manifest } of bundles)
    for (const { name, path } of manifest.images) {
      const same = otherTags.filter((other) => withoutTag(other) === withoutTag(name));
      await publishImage(server, join(dir, path), [name, ...same]);
    }
}

/** Lays out an archive of `writeImageArchive` on the server, so that containerd can pull it under these names, which must differ only in their tags. */
export async function publishImage({ root }: FileServer, archive: string, names: readonly string[]): Promise<void> {
  const parts = names.map((name) => /^[^/]+\/(.+):([^:/]+)$/.exec(name) ?? []);
  const [blobs = '', manifests = ''] = ['blobs', 'manifests'].map((one) => join(root, 'v2', parts[0]?.[1] ?? '', one));
  for (const folder of [blobs, manifests]) mkdirSync(folder, { recursive: true });
  const unpacked = mkdtempSync(join(root, '.image-'));
  await run(['tar', '-xf', archive, '-C', unpacked]);
  const [{ Config, Layers }]: [{ Config: string; Layers: string[] }] = JSON.parse(
    readFileSync(join(unpacked, 'manifest.json'), 'utf8'),
  );
  const blob = (file: string, hash: string, type: string) => {
    const [digest, { size }] = [`sha256:${hash}`, statSync(join(unpacked, file))];
    renameSync(join(unpacked, file), join(blobs, digest));
    return { mediaType: `${OCI}.${type}`, digest, size };
  };
  const manifest = JSON.stringify({
    schemaVersion: 2,
    mediaType: `${OCI}.manifest.v1+json`,
    config: blob(Config, basename(Config, '.json'), 'config.v1+json'),
    layers: Layers.map((layer) => blob(layer, dirname(layer), 'layer.v1.tar')),
  });
  rmSync(unpacked, { recursive: true });
  for (const tag of [`sha256:${sha256(manifest)}`, ...parts.map((part) => part[2] ?? '')])
    writeFileSync(join(manifests, tag), manifest);
}
