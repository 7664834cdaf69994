import { rm } from 'node:fs/promises';
import { type FileDigest, sha256, writeDigested } from '../../files/digest.ts';
import { tarBytes } from '../../files/tar.ts';
import { unwritten } from './download.ts';
import { type ImageManifest, parseReference } from './registry.ts';
import type { Architecture } from './releases.ts';

/**
 * Writes an image as an archive in the OCI image layout, which `ctr images import` and `docker load` read. Manifest and layers are stored unchanged, so the
 * image keeps its digest.
 */
export async function writeImage(
  path: string,
  image: { reference: string; architecture: Architecture; manifest: ImageManifest },
  /** Returns the path of the downloaded blob with this digest. */
  fileOf: (digest: string) => string,
): Promise<FileDigest> {
  const { reference, architecture, manifest } = image;
  const digestOf = ({ bytes }: { bytes: Buffer }): string => `sha256:${sha256(bytes)}`;
  // If the image is referenced by the digest of a multi-platform index, the archive includes that index too. The index may list platforms that the archive
  // lacks.
  const named = manifest.index ?? manifest;
  const index = {
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.index.v1+json',
    manifests: [
      {
        mediaType: named.mediaType,
        digest: digestOf(named),
        size: named.bytes.length,
        annotations: {
          // containerd reads the name from the first annotation, Docker from the second.
          'io.containerd.image.name': reference,
          'org.opencontainers.image.ref.name': parseReference(reference).tag,
        },
        platform: { architecture, os: 'linux' },
      },
    ],
  };
  const text = (name: string, content: string | Uint8Array) =>
    ({ type: 'file', path: name, mode: 0o644, content }) as const;
  const blobs = new Set([manifest.config, ...manifest.layers].map((one) => one.digest));
  await rm(path, { force: true });
  return writeDigested(
    path,
    tarBytes([
      text('oci-layout', JSON.stringify({ imageLayoutVersion: '1.0.0' })),
      text('index.json', JSON.stringify(index)),
      ...[...new Set([named, manifest])].map((one) => text(blobPath(digestOf(one)), one.bytes)),
      ...[...blobs].map((one) => ({ type: 'file', path: blobPath(one), mode: 0o644, from: fileOf(one) }) as const),
    ]),
  ).catch(unwritten(path));
}

function blobPath(digest: string): string {
  return `blobs/${digest.replace(':', '/')}`;
}
