import type { SimMachine } from './machine.ts';

/** Returns the path that keeps a file from being written, and why, as safe-paths.sh does. A simulated link leads to a directory of root. */
export function refusalOf(machine: SimMachine, file: string): readonly [path: string, why: string] | null {
  for (const { index } of file.matchAll(/(?<=.)\//g)) {
    const path = file.slice(0, index);
    const { type = 'directory', owner = 'root', mode = '755' } = machine.files.get(path) ?? {};
    if (type === 'file') return [path, 'is no directory'];
    if (owner !== 'root')
      return [path, `${type === 'symlink' ? 'is a symbolic link that ' : ''}does not belong to root`];
    if (type === 'directory' && /^..[2367]$/.test(mode)) return [path, 'can be written by everybody'];
  }
  const type = machine.files.get(file)?.type ?? 'file';
  if (type === 'file') return null;
  return [file, type === 'symlink' ? 'is a symbolic link' : 'is not a regular file'];
}
