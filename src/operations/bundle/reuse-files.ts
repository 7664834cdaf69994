import { copyFile, link, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { BundleManifest } from '../../desired/bundle.ts';
import type { Making } from './bundle-context.ts';
import { unwritten } from './download.ts';
import { wholeOnes } from './previous.ts';

type Part = 'files' | 'images';
type Item<P extends Part> = BundleManifest[P][number];

/** Links or copies a program or an image from another bundle, to avoid a download. Returns undefined if no other bundle has an intact copy. */
export async function takeBeside<P extends Part>(
  { folder, architecture, beside }: Making,
  part: P,
  isWanted: (item: Item<P>) => boolean,
  path: string,
): Promise<Item<P> | undefined> {
  for (const { directory, manifest } of beside) {
    const items: readonly Item<P>[] = manifest.architecture === architecture ? manifest[part] : [];
    const [found] = await wholeOnes(directory, items.filter(isWanted));
    if (found === undefined) continue;
    await linkOrCopy(join(directory, found.path), join(folder, path));
    return { ...found, path };
  }
  return undefined;
}

/**
 * Creates a hard link to save disk space, or a copy if the file system has no hard links. Sharing is safe, because bundle files are replaced, never modified in
 * place.
 */
export async function linkOrCopy(from: string, to: string): Promise<void> {
  await rm(to, { force: true });
  await link(from, to).catch(() => copyFile(from, to).catch(unwritten(to)));
}
