import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TarEntry } from '../../src/files/tar.ts';
import { defaultImages, newFlannel } from '../../src/model/components.ts';
import { ensureBase } from '../base-image.ts';
import { baseEntries } from '../bundle/base-entries.ts';
import { clusterRecipe } from '../bundle/cluster-recipe.ts';
import { cacheDir, ownArchitecture, type ReadyBundle } from '../bundle/index.ts';
import { shortDigest } from '../bundle/program-cache.ts';
import type { BaseFiles } from '../bundle/recipe.ts';
import { systemEntries } from '../bundle/system-entries.ts';
import { ensureInGraph } from './graph-builds.ts';
import { bundleWith, type Image } from './images.ts';

// A cluster with the defaults needs these images. The lab's own bundles lack them, so that only labs with such a cluster build them.

/** Returns the current flannel, its plug-in and kube-router's firewall, under upstream's names. The plug-in is the program of this bundle. */
export async function imagesOfDefaults({ dir, manifest }: ReadyBundle): Promise<Image[]> {
  const plugin = manifest.files.find(({ name }) => name === 'flannel');
  if (plugin === undefined) throw new Error(`the bundle ${dir} is not for a whole cluster`);
  const [flanneld, kubeRouter] = [await ensureInGraph('flanneld'), await ensureInGraph('kube-router')];
  return [
    await imageOf(newFlannel.image, '/opt/bin/flanneld', flanneld, toolsOf('flannel')),
    await imageOf(newFlannel.pluginImage, '/flannel', join(dir, plugin.path), toolsOf('flannel-cni-plugin')),
    await imageOf(defaultImages['kube-router'], '/usr/local/bin/kube-router', kubeRouter, toolsOf('kube-proxy')),
  ];
}

/** Returns the directory of a copy of this bundle that has those images too. */
export async function withImagesOfDefaults(bundle: ReadyBundle): Promise<string> {
  const images = await imagesOfDefaults(bundle);
  const dir = join(cacheDir(), 'ecosystem', `defaults-${shortDigest([bundle.manifest, images])}`);
  if (existsSync(dir)) return dir;
  const copy = await bundleWith(bundle, images);
  try {
    await rename(copy, dir);
  } catch (error) {
    // Another process may have made the same copy meanwhile.
    await rm(copy, { recursive: true });
    if (!existsSync(dir)) throw error;
  }
  return dir;
}

/** Returns Debian's programs in an image of the lab's bundle. */
function toolsOf(image: string): BaseFiles {
  const base = clusterRecipe.images.find(({ name }) => name === image)?.base;
  if (base === undefined) throw new Error(`the lab's image ${image} has no programs of Debian`);
  return base;
}

async function imageOf(reference: string, path: string, from: string, tools: BaseFiles): Promise<Image> {
  const program: TarEntry = { type: 'file', path: path.slice(1), mode: 0o755, from };
  const base = await baseEntries(await ensureBase(() => undefined), ownArchitecture(), tools);
  return { reference, entrypoint: [path], entries: [...systemEntries, ...base, program] };
}
