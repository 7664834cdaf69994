import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { withoutCandidate } from '../../src/model/version.ts';
import { run } from './command.ts';
import { takeFromConda } from './conda-program.ts';
import { takeFromDebian } from './debian-program.ts';
import { graphOf } from './go-graph.ts';
import { buildGoFile, buildGoProgram } from './go-program.ts';
import type { Architecture } from './manifest.ts';
import type { CachedProgram, Make } from './program-cache.ts';
import { cachedProgram } from './program-cache.ts';
import type { GoModule, GoProgram, ImageReferences, Recipe } from './recipe.ts';
import { imageReference, moduleOf, moduleVersionOfReference, parseImageList, versionOfReference } from './recipe.ts';
import { takeFromRelease } from './release-program.ts';
import type { Software } from './versions.ts';

/** The source of the pause program, which is this project's own. */
export const pauseSource = join(import.meta.dirname, 'pause', 'main.go');

export interface BuildsRequest {
  readonly recipe: Recipe;
  readonly kubernetesVersion: string;
  /** The version of Kubernetes' module. It differs from `kubernetesVersion` where a release candidate stands in. */
  readonly release: string;
  readonly software: Software;
  readonly architecture: Architecture;
  /** Makes the base file system. It is called only when the recipe takes programs from there. */
  readonly base: () => Promise<string>;
  /** The directory that keeps single programs between builds. */
  readonly programsDir: string;
  readonly progress: (line: string) => void;
}

export interface Builds {
  /** The image names that kubeadm of this Kubernetes version prints. */
  readonly references: Promise<ImageReferences>;
  readonly program: (name: string) => Promise<CachedProgram>;
  /** Starts no further build, and waits for the running ones. */
  readonly stop: () => Promise<void>;
}

/** In each queue, one build compiles, while the others download or link. */
const buildsAtATime = 3;

/** Starts every build. The etcd programs wait for kubeadm, which alone knows which etcd belongs to it. */
export function startBuilds(request: BuildsRequest): Builds {
  const { architecture, recipe, software } = request;
  const started = new Map<string, Promise<CachedProgram>>();
  const newQueue = () => pLimit({ concurrency: buildsAtATime, rejectOnClear: true });
  const [inGraph, others] = [newQueue(), newQueue()];

  async function make(name: string, key: unknown, how: Make, queue = others): Promise<CachedProgram> {
    const made = await queue(() => cachedProgram(request.programsDir, name, key, how));
    if (!made.reused) request.progress(`${name} ${made.version}: ready`);
    return made;
  }

  async function makeGo(row: GoProgram): Promise<CachedProgram> {
    const module = await pin(moduleOf(recipe, row), request.release, references);
    const build = { ...row, module, architecture };
    const from = module.staging ? software : 'source';
    const key = { build, from, graph: from === 'source' ? graphOf(module) : null };
    const how: Make = async (workDir, output) => {
      const packages = ['server', 'client'].map((part) => `kubernetes-${part}=${module.version.slice(1)}`);
      if (from === 'conda') await takeFromConda(packages, row.name, workDir, output);
      else if (from === 'releases') await takeFromRelease(row.name, module.version, architecture, workDir, output);
      else await buildGoProgram(build, workDir, output);
      return withoutCandidate(module.version);
    };
    return make(row.name, key, how, key.graph === null ? others : inGraph);
  }

  async function makePause(): Promise<CachedProgram> {
    const version = versionOfReference(imageReference(await references, 'pause'));
    const key = { source: await readFile(pauseSource, 'utf8'), version, architecture };
    return make('pause', key, async (workDir, output) => {
      await buildGoFile(pauseSource, { 'main.version': version }, architecture, workDir, output);
      return version;
    });
  }

  async function askKubeadm(): Promise<ImageReferences> {
    const { path } = await program('kubeadm');
    const argv = [path, 'config', 'images', 'list', '--kubernetes-version', request.kubernetesVersion] as const;
    return parseImageList(await run(argv));
  }

  async function program(name: string): Promise<CachedProgram> {
    const build = started.get(name);
    if (build === undefined) {
      throw new Error(`no row of the bundle's recipe makes a program "${name}"`);
    }
    return build;
  }

  // kubeadm is asked only after this function has put all builds into the table, because its own build is one of them.
  const references = Promise.resolve().then(askKubeadm);
  for (const row of recipe.goPrograms) {
    started.set(row.name, makeGo(row));
  }
  for (const { name, package: debianPackage, file } of recipe.debianPrograms) {
    const key = { debianPackage, file, architecture, from: 'base' };
    const take = (base: string) => make(name, key, (_, output) => takeFromDebian(base, debianPackage, file, output));
    started.set(name, request.base().then(take));
  }
  if (recipe.images.length > 0) started.set('pause', makePause());
  for (const promise of [references, ...started.values()]) {
    // The caller that awaits a build reports its failure. Without this handler the first failure would end the process while other builds run.
    promise.catch(() => undefined);
  }
  async function stop(): Promise<void> {
    for (const queue of [inGraph, others]) queue.clearQueue();
    await Promise.allSettled(started.values());
  }
  return { references, program, stop };
}

async function pin(module: GoModule, release: string, references: Promise<ImageReferences>) {
  const { version, ...rest } = module;
  if (version === 'kubernetes') {
    return { ...rest, version: release };
  }
  if (typeof version === 'string') {
    return { ...rest, version };
  }
  return { ...rest, version: moduleVersionOfReference(imageReference(await references, version.imageTag)) };
}
