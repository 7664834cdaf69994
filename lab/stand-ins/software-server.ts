import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { defaultImages } from '../../src/model/components.ts';
import { publishForApt } from '../apt-repository.ts';
import { writeImageArchive } from '../bundle/image-archive.ts';
import { ensureBundleWithoutStore, ownArchitecture, type ReadyBundle } from '../bundle/index.ts';
import { defaultKubernetesVersion, olderKubernetesVersion } from '../bundle/versions.ts';
import { ensureDebianPackages } from '../debian-packages.ts';
import { imagesOfDefaults } from '../ecosystem/default-images.ts';
import type { Image } from '../ecosystem/images.ts';
import { metricsServerImage } from '../extra-images.ts';
import { type FileServer, startFileServer } from '../file-server.ts';
import type { Lab } from '../lab.ts';
import { publishBundles, publishImage } from './registry.ts';
import { kubernetesPath } from './stand-in.ts';

type PublishPackages = (server: FileServer, bundles: readonly [ReadyBundle, ReadyBundle]) => Promise<void>;

/** Starts the server that stands in for the internet. It has all packages and images of the older and the default version of Kubernetes. */
export async function serveSoftware(
  lab: Lab,
  publishPackages: PublishPackages,
  { metricsServer = false } = {},
): Promise<FileServer> {
  const bundleOf = (kubernetesVersion: string) => ensureBundleWithoutStore({ content: 'cluster', kubernetesVersion });
  const bundles = [await bundleOf(olderKubernetesVersion), await bundleOf(defaultKubernetesVersion)] as const;
  const server = await startFileServer(lab.name, lab.gateway);
  await publishPackages(server, bundles);
  await publishBundles(server, bundles);
  if (metricsServer) await addToRegistry(server, await metricsServerImage(defaultImages['metrics-server']));
  for (const image of await imagesOfDefaults(bundles[1])) await addToRegistry(server, image);
  return server;
}

/** Publishes Kubernetes' packages, and the containerd of Debian 13 beside them. */
export const forDebian13: PublishPackages = async (server, bundles) => {
  for (const { dir, manifest } of bundles) {
    const directory = await ensureDebianPackages(dir, 'debian-13', () => undefined);
    await publishForApt(server, `${kubernetesPath(manifest.kubernetesVersion)}/deb`, [{ directory }]);
  }
};

async function addToRegistry(server: FileServer, image: Image): Promise<void> {
  const archive = join(server.root, '.image.tar');
  await writeImageArchive(archive, { ...image, architecture: ownArchitecture() });
  await publishImage(server, archive, [image.reference]);
  rmSync(archive);
}
