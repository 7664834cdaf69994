import { defaultImages } from '../../src/model/components.ts';
import { imageWith } from '../extra-images.ts';
import type { Image } from './images.ts';
import { ensureProgram, sourceOf } from './programs.ts';

const NAME = 'node-problem-detector';

/** Returns the image of node-problem-detector, with its project's rules for the kernel's log. */
export async function nodeProblemDetectorImage(): Promise<Image> {
  const image = await imageWith(defaultImages[NAME], [NAME], () => ensureProgram(NAME));
  const path = 'config/kernel-monitor.json';
  const rules = { type: 'file', path, mode: 0o644, from: await sourceOf(NAME, path) } as const;
  return { ...image, entries: [...image.entries, rules] };
}
