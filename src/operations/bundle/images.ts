import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { BundleManifest } from '../../desired/bundle.ts';
import { etcdImageOf, stopOnTheWayTo } from '../../desired/etcd-versions.ts';
import { KUBEADM_IMAGES } from '../../desired/kubeadm-cluster.ts';
import { KeelsonError } from '../../model/errors.ts';
import { restoreImageOf } from '../../model/restore-tool.ts';
import { imageName } from '../../state/software/bundle-images.ts';
import type { Making } from './bundle-context.ts';
import { writeImage } from './image-archive.ts';
import { askKubeadm, readKubeadmImages, runnableKubeadm } from './kubeadm-images.ts';
import { parseReference } from './registry.ts';
import { type Architecture, releasesFor, sourcesOf } from './releases.ts';
import { takeBeside } from './reuse-files.ts';

type Image = BundleManifest['images'][number];

/** Adds all images to the bundle: the images that kubeadm needs, and those that the user has requested. */
export async function allImages(making: Making): Promise<Image[]> {
  const named = await kubeadmImages(making);
  const needed = making.content === 'cluster' ? named : named.filter((image) => /\/(?:etcd|pause):/.test(image));
  const images = withRestoreImages([...needed, ...stopImages(making.kubernetesVersion), ...making.further]);
  const short = images.map((image) => basename(parseReference(image).repository));
  return making.together.all(
    images.map((image, n) => {
      // If two images have the same short name, the second one's file is named after its full reference.
      const name = short.indexOf(short[n] ?? '') === n ? short[n] : image.replace(/[^\w.-]+/g, '-');
      return imageOf(making, image, `images/${name}.tar`);
    }),
  );
}

/** Adds the further image that restores need, for each image of etcd that cannot restore. */
export function withRestoreImages(images: readonly string[]): string[] {
  const ofEtcd = images.filter((image) => imageName(image) === 'etcd');
  return [...new Set([...images, ...ofEtcd.flatMap((image) => restoreImageOf(image) ?? [])])];
}

/** Returns the image of the intermediate etcd patch version that an upgrade to this Kubernetes version needs, if any. */
export function stopImages(kubernetesVersion: string): string[] {
  const stop = stopOnTheWayTo(kubernetesVersion);
  return stop === null ? [] : [etcdImageOf(`${KUBEADM_IMAGES}/etcd`, stop)];
}

/** Returns the images that kubeadm needs for this version of Kubernetes. */
async function kubeadmImages(making: Making): Promise<string[]> {
  const { kubernetesVersion, architecture, folder, kept, fetching, computer, together } = making;
  const runnable = runnableKubeadm(computer);
  if (runnable === null) {
    const sources = await fetching.release(sourcesOf(kubernetesVersion));
    return readKubeadmImages(sources, kubernetesVersion);
  }
  const here = runnable === architecture ? kept.files.find(({ name }) => name === 'kubeadm') : undefined;
  const own = releasesFor(kubernetesVersion, runnable, 'etcd').find(({ programs }) => programs[0]?.name === 'kubeadm');
  if (own === undefined) throw new Error('the table of releases has no kubeadm');
  const program = here === undefined ? await fetching.release(own) : join(folder, here.path);
  return askKubeadm(program, kubernetesVersion, together.signal);
}

async function imageOf(making: Making, reference: string, path: string): Promise<Image> {
  const { architecture, folder, kept, fetching, together, onProgress } = making;
  const isWanted = ({ name }: Image): boolean => name === reference;
  const found = kept.images.find(isWanted) ?? (await takeBeside(making, 'images', isWanted, path));
  if (found !== undefined) return found;
  onProgress({ is: 'begun', name: reference });
  const manifest = await fetching.manifest(reference, architecture);
  const blobs = [manifest.config, ...manifest.layers];
  const places = await together.all(blobs.map((blob) => fetching.blob(reference, blob)));
  const fileOf = new Map(blobs.map(({ digest }, n) => [digest, places[n] ?? '']));
  await checkArchitecture(fileOf.get(manifest.config.digest) ?? '', reference, architecture);
  const version = parseReference(reference)
    .tag.replace(/^v/, '')
    .replace(/-\d+$/, '')
    .replace(/^(sha256:.{12}).+/, '$1');
  const image = { reference, architecture, manifest };
  const digest = await writeImage(join(folder, path), image, (one) => fileOf.get(one) ?? '');
  onProgress({ is: 'done', name: reference, version, sizeBytes: digest.sizeBytes });
  return { name: reference, version, path, ...digest };
}

/** Throws if the image is built for another architecture. The architecture is read from the image's config, because a single-platform image has no index. */
async function checkArchitecture(config: string, reference: string, architecture: Architecture): Promise<void> {
  const found = (JSON.parse(await readFile(config, 'utf8')) as { architecture?: string }).architecture;
  if (found === undefined || found === architecture) return;
  throw new KeelsonError('bundle.image', `${reference} is made for ${found}, and not for ${architecture}`);
}
