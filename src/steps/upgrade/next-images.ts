import { socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import type { World } from '../../ports/world.ts';
import { manifestImage } from '../../render/manifest.ts';
import { keepImages } from '../lib/keep-images.ts';
import { must } from '../lib/must.ts';
import { importImages, missingImages } from '../machine/software.ts';
import { manifestFiles, type NewManifests } from './new-manifests.ts';
import { intermediateBundle } from './new-programs.ts';
import { proxyImage } from './proxy-upgraded.ts';

/** Pulls the images of the new version in advance. Otherwise the new pods would have to wait for the registry after the old pods have stopped. */
export async function pullNewImages(world: World, view: View, made: NewManifests, to: string): Promise<void> {
  const texts = [...manifestFiles(made).values()];
  const images = [...texts.flatMap((text) => manifestImage(text) ?? []), proxyImage(view, to)];
  world.note(`pulling ${images.length === 1 ? 'an image' : `${images.length} images`}`);
  await must(world, pullImages(socketPath(view.desired.criSocket), images));
  await keepImages(world, view, images);
}

/**
 * Imports or pulls the new version's images again if they have disappeared since the upgrade was prepared. On a nearly full disk, the kubelet removes all
 * unused images. `now` must be a view with fresh facts.
 */
export async function keepNewImages(
  world: World,
  now: View,
  on: HostId,
  made: NewManifests,
  to: string,
): Promise<void> {
  const { software } = now.desired;
  if (software.source !== 'bundle') return pullNewImages(world, now, made, to);
  const bundle = intermediateBundle(now, to) ?? software.bundle;
  if (missingImages(now, on, bundle).length > 0) await importImages(world, now, on, bundle);
}
