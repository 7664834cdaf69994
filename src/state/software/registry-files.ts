import { posix } from 'node:path';
import { paths } from '../../desired/paths.ts';
import type { FilesFact } from '../../facts/types.ts';

/** Returns the files that keelson has written for containerd's registries. keelson's record on the machine lists them. */
export function registryFiles({ text }: Pick<FilesFact, 'text'>): readonly string[] {
  const record = text.get(paths.registries) ?? '';
  return [...record.matchAll(/^## (\/\S+)$/gm)]
    .map(([, path = '']) => path)
    .filter((path) => path.startsWith(`${paths.registryFolder}/`) && !path.includes('..'));
}

/** Returns the directories to clean up after these files are removed. Only an empty directory is removed, so subdirectories come before their parent. */
export function registryFolders(files: readonly string[]): readonly string[] {
  const own = files.map((path) => posix.dirname(path)).filter((path) => path.startsWith(`${paths.registryFolder}/`));
  return own.length === 0 ? [] : [...new Set([...own, paths.registryFolder])];
}
