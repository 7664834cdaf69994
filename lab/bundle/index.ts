import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { withoutCandidate } from '../../src/model/version.ts';
import { upstreamImages } from '../../src/testing/upstream-images.ts';
import { baseDirectory, ensureBase } from '../base-image.ts';
import { buildBundle, linkOrCopy } from './build.ts';
import { pauseSource, startBuilds } from './builds.ts';
import { clusterRecipe } from './cluster-recipe.ts';
import { condaReleases, withLoader } from './conda-program.ts';
import { controlPlaneRecipe } from './control-plane-recipe.ts';
import { graphDigest } from './go-graph.ts';
import { withLock } from './lock.ts';
import type { Architecture, Bundle } from './manifest.ts';
import { readFinished } from './manifest.ts';
import { shortDigest, unfinished } from './program-cache.ts';
import type { Recipe } from './recipe.ts';
import { etcdRecipe, withEtcdStop } from './recipe.ts';
import { hasStore, makeStore, storeDirectory } from './store.ts';
import { systemEntries } from './system-entries.ts';
import { defaultKubernetesVersion, defaultSoftware, releaseOf, type Software, versionsOf } from './versions.ts';

/** `etcd`: what etcd machines need. `cluster`: that, and what control planes and workers need. */
export type BundleContent = 'etcd' | 'cluster';

export interface BundleRequest {
  /** By default `etcd`. */
  readonly content?: BundleContent;
  /** For example `v1.35.4`. */
  readonly kubernetesVersion?: string;
  readonly software?: Software;
  /** Leaves out the etcd that only an upgrade to this version runs. */
  readonly withoutUpgrade?: boolean;
  /** Called with one line for each finished program. */
  readonly progress?: (line: string) => void;
}

type ProgramsRequest = Pick<BundleRequest, 'progress' | 'software'>;

export interface ReadyBundle {
  /** The directory with `bundle.json`. Its files are shared with the cache: copy, never change them. */
  readonly dir: string;
  readonly manifest: Bundle;
}

export interface ReadyBundleAndStore extends ReadyBundle {
  /** A containerd root folder in which the bundle's images are imported already; see `makeStore`. */
  readonly storeDir: string;
}

/** The revision of the bundle's format. Raise it when the same recipe gives another bundle, for example after a change to the archives or the build flags. */
const format = 2;

/** Builds the bundle and the store of its images, or returns the existing ones. The store needs root. */
export async function ensureBundle(request: BundleRequest = {}): Promise<ReadyBundleAndStore> {
  const places = await placesFor(request);
  const ready = await finished(places);
  if (ready !== undefined && (await hasStore(places.storeDir))) {
    return { ...ready, storeDir: places.storeDir };
  }
  return locked(places, request, async (progress) => {
    const { dir, manifest } = (await finished(places)) ?? (await build(places, progress));
    if (!(await hasStore(places.storeDir))) {
      const started = performance.now();
      await makeStore(dir, manifest, places.storeDir);
      progress(`image store: ${((performance.now() - started) / 1000).toFixed(1)} s`);
    }
    return { dir, manifest, storeDir: places.storeDir };
  });
}

/** Builds or finds the bundle without the store. */
export async function ensureBundleWithoutStore(request: BundleRequest = {}): Promise<ReadyBundle> {
  const places = await placesFor(request);
  return (
    (await finished(places)) ??
    (await locked(places, request, async (progress) => (await finished(places)) ?? (await build(places, progress))))
  );
}

/** Builds or finds the programs of a control plane without machines, and returns their directory. Needs no root. */
export async function ensureControlPlanePrograms(request: ProgramsRequest = {}): Promise<string> {
  return ensurePrograms(controlPlaneRecipe, {
    ...request,
    release: versionsOf(request.software ?? defaultSoftware).current,
  });
}

/** Builds or finds the Go programs of a recipe, and returns their directory. `release` is the version of Kubernetes' module. */
export async function ensurePrograms(
  recipe: Recipe,
  { release, ...request }: ProgramsRequest & { release: string },
): Promise<string> {
  const places = {
    ...(await placesFor({ ...request, kubernetesVersion: withoutCandidate(release) })),
    recipe,
    release,
  };
  const { architecture, programsDir, software } = places;
  const key = { format, release, software, architecture, recipe, graph: graphDigest() };
  const dir = join(programsDir, `together-${shortDigest(key)}`);
  if (existsSync(dir)) return dir;
  return locked(places, request, async (progress) => {
    if (existsSync(dir)) return dir;
    await mkdir(programsDir, { recursive: true });
    const workDir = await mkdtemp(join(programsDir, unfinished));
    const builds = startBuilds({ ...places, base: () => ensureBase(progress), progress });
    try {
      for (const { name } of recipe.goPrograms)
        await linkOrCopy((await builds.program(name)).path, join(workDir, name));
    } finally {
      await builds.stop();
    }
    await rename(workDir, dir);
    return dir;
  });
}

/** Returns `KEELSON_CACHE`, or `~/.cache/keelson`. */
export function cacheDir(): string {
  return process.env.KEELSON_CACHE ?? join(homedir(), '.cache', 'keelson');
}

interface Places {
  readonly recipe: Recipe;
  readonly kubernetesVersion: string;
  readonly release: string;
  readonly software: Software;
  readonly architecture: Architecture;
  readonly cache: string;
  readonly programsDir: string;
  readonly dir: string;
  readonly storeDir: string;
}

async function placesFor(request: BundleRequest): Promise<Places> {
  const {
    software: wanted = defaultSoftware,
    kubernetesVersion = versionsOf(wanted).current,
    content = 'etcd',
  } = request;
  if (!/^v\d+\.\d+\.\d+$/.test(kubernetesVersion)) {
    throw new Error(`"${kubernetesVersion}" is not a Kubernetes version like ${defaultKubernetesVersion}`);
  }
  const architecture = ownArchitecture();
  const pause = await readFile(pauseSource, 'utf8');
  const release = releaseOf(kubernetesVersion);
  const software = softwareFor(release, wanted);
  const tables = software === 'conda' ? withLoader(recipes[content]) : recipes[content];
  const recipe = request.withoutUpgrade === true ? tables : withEtcdStop(tables, kubernetesVersion);
  const key = {
    format,
    software,
    recipe,
    upstreamImages,
    systemEntries,
    pause,
    graph: graphDigest(),
    base: basename(baseDirectory()),
  };
  const id = [release, architecture, content, shortDigest(key)].join('-');
  const cache = cacheDir();
  return {
    recipe,
    kubernetesVersion,
    release,
    software,
    architecture,
    cache,
    programsDir: join(cache, 'programs'),
    dir: join(cache, 'bundles', id),
    storeDir: storeDirectory(cache, id),
  };
}

const recipes: Readonly<Record<BundleContent, Recipe>> = { etcd: etcdRecipe, cluster: clusterRecipe };

/** conda-forge's versions always come from there, and it has no others. A release candidate is compiled, because it must carry the name of its release. */
function softwareFor(release: string, wanted: Software): Software {
  if ([...condaReleases, versionsOf('conda').current].includes(release)) return 'conda';
  return wanted === 'releases' && release === withoutCandidate(release) ? 'releases' : 'source';
}

export function ownArchitecture(): Architecture {
  if (process.platform !== 'linux') {
    throw new Error(`a bundle can be built on Linux alone; this is ${process.platform}`);
  }
  const names: Readonly<Record<string, Architecture>> = { x64: 'amd64', arm64: 'arm64' };
  const name = names[process.arch];
  if (name === undefined) {
    throw new Error(`a bundle can be built on amd64 and arm64 alone; this is ${process.arch}`);
  }
  return name;
}

async function finished(places: Places): Promise<ReadyBundle | undefined> {
  const manifest = await readFinished(places.dir);
  return manifest === undefined ? undefined : { dir: places.dir, manifest };
}

async function build(places: Places, progress: (line: string) => void): Promise<ReadyBundle> {
  const started = performance.now();
  progress(`building the bundle for Kubernetes ${places.kubernetesVersion}; the first build takes some minutes`);
  const manifest = await buildBundle({ ...places, base: () => ensureBase(progress), progress });
  progress(`bundle: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  return { dir: places.dir, manifest };
}

async function locked<T>(
  places: Places,
  request: BundleRequest,
  body: (progress: (line: string) => void) => Promise<T>,
): Promise<T> {
  const progress = request.progress ?? (() => undefined);
  await mkdir(places.cache, { recursive: true });
  const onWait = () => progress('another process is building; waiting for it');
  return withLock(join(places.cache, 'bundle.lock'), onWait, async () => {
    for (const dir of [places.programsDir, join(places.cache, 'bundles'), join(places.cache, 'stores')]) {
      await removeUnfinished(dir);
    }
    return body(progress);
  });
}

/** Removes files of a build that was killed. This process holds the lock, so no other build uses them. */
async function removeUnfinished(dir: string): Promise<void> {
  const names = await readdir(dir).catch(() => []);
  for (const name of names) {
    if (name.startsWith(unfinished)) {
      await rm(join(dir, name), { recursive: true, force: true });
    }
  }
}
