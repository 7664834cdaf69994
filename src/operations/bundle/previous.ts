import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { BundleManifest, CHARTS, WAY } from '../../desired/bundle.ts';
import { digestFile } from '../../files/digest.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotRead } from '../../model/file-error.ts';

/** The directory for fetched files, below the bundle's directory. It exists until the bundle is complete. */
export const WORK = '.unfinished';
export const MANIFEST = 'bundle.json';

type Wanted = Pick<BundleManifest, 'kubernetesVersion' | 'architecture'>;

/** Returns the manifest of the bundle that is already in the directory, or null. Rejects if the directory contains other files or a different bundle. */
export async function previousBundle(folder: string, wanted: Wanted): Promise<BundleManifest | null> {
  const all = await readdir(folder).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === 'ENOENT') return [];
    throw new KeelsonError('usage', cannotRead(folder, error), {
      where: folder,
      action: 'Choose another directory with --out.',
    });
  });
  // The subdirectories for charts and for bundles of intermediate versions are ignored. keelson writes them before the main bundle, so they must not cause the
  // error "holds other files" below.
  const names = all.filter((name) => name !== WAY && name !== CHARTS);
  const file = names.includes(MANIFEST) ? join(folder, MANIFEST) : join(folder, WORK, MANIFEST);
  const found = await readManifest(file);
  if (found === null) {
    if (names.length === 0 || names.includes(WORK)) return null;
    throw new KeelsonError('usage', `${folder} holds other files`, {
      where: folder,
      action: 'Choose an empty or a new directory with --out.',
    });
  }
  if (found.kubernetesVersion === wanted.kubernetesVersion && found.architecture === wanted.architecture) return found;
  throw new KeelsonError(
    'usage',
    `${folder} holds a bundle of Kubernetes ${found.kubernetesVersion} for ${found.architecture}, which a cluster may still need`,
    { where: folder, action: 'Choose another directory with --out, or remove the old bundle’s directory.' },
  );
}

/** Returns the manifest of the bundle in a directory; null if the directory has no complete bundle. */
export async function bundleIn(folder: string): Promise<BundleManifest | null> {
  return readManifest(join(folder, MANIFEST));
}

async function readManifest(file: string): Promise<BundleManifest | null> {
  try {
    return BundleManifest.safeParse(JSON.parse(await readFile(file, 'utf8'))).data ?? null;
  } catch {
    return null;
  }
}

type Item = BundleManifest['images'][number];

/** Returns those files or images of a bundle that still match their checksums in `bundle.json`. */
export async function wholeOnes<T extends Item>(folder: string, items: readonly T[]): Promise<T[]> {
  const whole: T[] = [];
  for (const item of items) {
    const found = await digestFile(join(folder, item.path)).catch(() => null);
    if (found?.sha256 === item.sha256) whole.push(item);
  }
  return whole;
}
