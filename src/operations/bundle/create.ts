import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { BundleManifest } from '../../desired/bundle.ts';
import { replaceFile } from '../../files/replace.ts';
import { defaultImages, newFlannel } from '../../model/components.ts';
import { addCharts } from './addons.ts';
import type { BundleProgress, Making } from './bundle-context.ts';
import { unwritten } from './download.ts';
import { startFetching } from './fetching.ts';
import { httpClient } from './http.ts';
import { allImages, stopImages, withRestoreImages } from './images.ts';
import { bundlesBeside, checkVersion, newestRelease, type Stop, stopsOf } from './intermediate-versions.ts';
import type { Computer } from './kubeadm-images.ts';
import { type Mirrors, parseMirrors } from './mirrors.ts';
import { together } from './parallel.ts';
import { MANIFEST, previousBundle, WORK, wholeOnes } from './previous.ts';
import { programsOf } from './programs.ts';
import type { Environment } from './proxy.ts';
import { parseReference, registryClient } from './registry.ts';
import { type Architecture, type BundleContent, type Release, releasesFor } from './releases.ts';
import { type Patience, patience } from './retry.ts';
import { claim } from './work-lock.ts';

export interface BundleRequest {
  readonly kubernetesVersion: string;
  /** The cluster's current version. If set, a bundle is also made for each intermediate minor version of the upgrade. */
  readonly from?: string | undefined;
  /** The intermediate versions of a multi-minor upgrade. By default the newest release of each minor version. */
  readonly through?: readonly string[] | undefined;
  readonly architecture: Architecture;
  readonly content: BundleContent;
  readonly out: string;
  /** Additional images, besides those that keelson chooses. */
  readonly images: readonly string[];
  /** The archives of charts that the bundle takes along. */
  readonly charts?: readonly string[];
  /** Download mirrors, each as `HOST=URL`. */
  readonly mirrors: readonly string[];
  /** The environment variables that contain the proxy settings. */
  readonly env: Environment;
  readonly onProgress?: (progress: BundleProgress) => void;
}

export interface BundleReport {
  readonly directory: string;
  readonly kubernetesVersion: string;
  readonly architecture: Architecture;
  readonly content: BundleContent;
  readonly fetchedBytes: number;
  readonly sizeBytes: number;
  readonly files: readonly BundledItem[];
  readonly images: readonly BundledItem[];
  /** The bundles for the intermediate versions of a multi-minor upgrade. Absent without `from`. */
  readonly way?: readonly BundleReport[];
}

interface BundledItem {
  readonly name: string;
  readonly version: string;
  readonly sizeBytes: number;
}

/** Only for tests: replaces the platform and the timeouts. */
interface Surroundings {
  readonly computer?: Computer;
  readonly patience?: Patience;
  readonly silenceMs?: number;
}

type Content = Pick<BundleManifest, 'files' | 'images'>;

/** A bundle is made without cluster.yaml, so it has the pod network of each edition of the defaults. */
const POD_NETWORK = [defaultImages.flannel, newFlannel.image, defaultImages['kube-router']];

const HOSTS = ['dl.k8s.io', 'github.com', 'registry.k8s.io', 'ghcr.io', 'docker.io'];

/**
 * Downloads release files and images into a bundle. With `from`, also makes a bundle for each intermediate minor version. `bundle.json` is written last, so an
 * interrupted bundle is not valid. The next call reuses the files that were already downloaded.
 */
export async function createBundle(
  request: BundleRequest,
  signal: AbortSignal,
  surroundings: Surroundings = {},
): Promise<BundleReport> {
  checkVersion(request.kubernetesVersion);
  const folder = resolve(request.out);
  // Rejects before any download if the directory contains other files or a different bundle.
  await previousBundle(folder, request);
  await addCharts(folder, request.charts ?? []);
  if (request.from === undefined && request.through === undefined) return makeBundle(request, signal, surroundings);
  const way: BundleReport[] = [];
  for (const { kubernetesVersion, directory } of await wayOf({ ...request, folder }, signal, surroundings)) {
    request.onProgress?.({ is: 'bundle', kubernetesVersion });
    way.push(
      await makeBundle({ ...request, kubernetesVersion, out: directory, images: [] }, signal, surroundings, folder),
    );
  }
  request.onProgress?.({ is: 'bundle', kubernetesVersion: request.kubernetesVersion });
  return { ...(await makeBundle(request, signal, surroundings, folder)), way };
}

async function wayOf(
  request: BundleRequest & { folder: string },
  signal: AbortSignal,
  surroundings: Surroundings,
): Promise<readonly Stop[]> {
  const mirrors = mirrorsOf(request);
  const http = httpClient(request.env, surroundings.silenceMs);
  const from = { http, mirrors, patience: surroundings.patience ?? patience };
  try {
    return await stopsOf(request, (minor) => newestRelease(minor, from, signal));
  } finally {
    http.close();
  }
}

function mirrorsOf({ mirrors, images }: BundleRequest): Mirrors {
  const further = images.map((image) => parseReference(image).host);
  return parseMirrors(mirrors, [...new Set([...HOSTS, ...further])]);
}

/**
 * Makes the bundle for one version of Kubernetes. An upgrade across several minor versions needs one bundle for each version. For such an upgrade, `whole` is
 * the directory of the final version's bundle, and the other bundles are in its subdirectories. If one of these bundles already has a file, the file is not
 * downloaded again.
 */
async function makeBundle(
  request: BundleRequest,
  signal: AbortSignal,
  surroundings: Surroundings,
  whole?: string,
): Promise<BundleReport> {
  const { kubernetesVersion, architecture, content } = request;
  const mirrors = mirrorsOf(request);
  const folder = resolve(request.out);
  const releases = releasesFor(kubernetesVersion, architecture, content);
  const wanted = [...(content === 'cluster' ? POD_NETWORK : []), ...request.images];
  const previous = await previousBundle(folder, request);
  const kept = {
    files: await wholeOnes(folder, previous?.files ?? []),
    images: await wholeOnes(folder, previous?.images ?? []),
  };
  if (
    previous !== null &&
    isCurrent(previous, kept, releases, [...wanted, ...stopImages(kubernetesVersion)]) &&
    (await isBundle(folder))
  )
    return reportOf(request, folder, previous, 0);

  const release = await openFolder(folder);
  let fetchedBytes = 0;
  const onProgress = (progress: BundleProgress): void => {
    if (progress.is === 'bytes') fetchedBytes += progress.bytes;
    request.onProgress?.(progress);
  };
  const work = together(signal);
  const store = {
    folder: join(folder, WORK),
    patience: {
      ...(surroundings.patience ?? patience),
      onAgain: (text: string) => onProgress({ is: 'again', text }),
    },
    onBytes: (bytes: number) => onProgress({ is: 'bytes', bytes }),
  };
  const http = httpClient(request.env, surroundings.silenceMs);
  const registry = registryClient(http, mirrors, store.patience);
  const making: Making = {
    kubernetesVersion,
    architecture,
    content,
    folder,
    kept,
    beside: whole === undefined ? [] : await bundlesBeside(whole, folder),
    further: wanted,
    onProgress,
    together: work,
    fetching: startFetching({ http, registry, mirrors, store }, work.signal),
    computer: surroundings.computer ?? process,
  };
  try {
    const files = work.all(releases.map((release) => programsOf(making, release)));
    const images = allImages(making);
    await work.all<unknown>([files, images]);
    const made = { files: (await files).flat().sort(byPath), images: (await images).sort(byPath) };
    await finish(folder, {
      apiVersion: 'keelson.dev/v1alpha1',
      kind: 'Bundle',
      kubernetesVersion,
      architecture,
      ...made,
    });
    return reportOf(request, folder, made, fetchedBytes);
  } finally {
    http.close();
    await release();
  }
}

/** Whether an existing bundle is up to date: it has the wanted program versions and images, and all its files are intact. */
function isCurrent(previous: Content, kept: Content, releases: readonly Release[], images: readonly string[]): boolean {
  const programs = releases.flatMap(({ version, programs }) => programs.map(({ name }) => `${name} ${version}`));
  const found = kept.files.map(({ name, version }) => `${name} ${version}`);
  const present = previous.images.map(({ name }) => name);
  return (
    kept.images.length === previous.images.length &&
    found.toSorted().join() === programs.toSorted().join() &&
    withRestoreImages([...images, ...present]).every((image) => present.includes(image))
  );
}

async function isBundle(folder: string): Promise<boolean> {
  return stat(join(folder, MANIFEST)).then(
    () => true,
    () => false,
  );
}

/**
 * Creates and locks the bundle's directories. Moves `bundle.json` away, so that the bundle is invalid until the work is complete. Returns a function that releases
 * the lock.
 */
async function openFolder(folder: string): Promise<() => Promise<void>> {
  for (const name of ['files', 'images', WORK])
    await mkdir(join(folder, name), { recursive: true }).catch(unwritten(folder));
  const release = await claim(join(folder, WORK));
  if (await isBundle(folder))
    await rename(join(folder, MANIFEST), join(folder, WORK, MANIFEST)).catch(unwritten(folder));
  return release;
}

/** Writes `bundle.json`, and removes files that it does not list. */
async function finish(folder: string, manifest: BundleManifest): Promise<void> {
  const named = new Set([...manifest.files, ...manifest.images].map(({ path }) => path));
  for (const part of ['files', 'images'])
    for (const name of await readdir(join(folder, part)))
      if (!named.has(`${part}/${name}`)) await rm(join(folder, part, name), { recursive: true });
  const file = join(folder, MANIFEST);
  await replaceFile(file, `${JSON.stringify(manifest, null, 2)}\n`, { mode: 0o644 }).catch(unwritten(file));
  await rm(join(folder, WORK), { recursive: true });
}

function reportOf(request: BundleRequest, directory: string, made: Content, fetchedBytes: number): BundleReport {
  const { kubernetesVersion, architecture, content } = request;
  const briefly = ({ name, version, sizeBytes }: BundledItem): BundledItem => ({ name, version, sizeBytes });
  return {
    directory,
    kubernetesVersion,
    architecture,
    content,
    fetchedBytes,
    sizeBytes: [...made.files, ...made.images].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    files: made.files.map(briefly),
    images: made.images.map(briefly),
  };
}

function byPath(a: { path: string }, b: { path: string }): number {
  return a.path < b.path ? -1 : 1;
}
