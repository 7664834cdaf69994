import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './command.ts';
import { cacheDirectory } from './paths.ts';

/** Returns a directory with the files of these Debian packages, which this computer does not get installed. The directory is made once; `finish` completes it. */
export async function ensureUnpacked(
  name: string,
  packages: readonly string[],
  finish: (unpacked: string) => Promise<void> = async () => undefined,
): Promise<string> {
  const folder = unpackedCache();
  const tree = join(folder, name);
  if (existsSync(tree)) return tree;
  const building = join(folder, `.${name}-${process.pid}`);
  rmSync(building, { recursive: true, force: true });
  mkdirSync(building, { recursive: true });
  await run(['apt-get', 'download', '-q', ...packages], { cwd: building });
  const unpacked = join(building, 'tree');
  for (const file of readdirSync(building).filter((one) => one.endsWith('.deb'))) {
    await run(['dpkg-deb', '-x', join(building, file), unpacked]);
  }
  await finish(unpacked);
  renameSync(unpacked, tree);
  rmSync(building, { recursive: true });
  return tree;
}

export function unpackedCache(): string {
  return join(cacheDirectory(), 'unpacked');
}
