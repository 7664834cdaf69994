import { type FileSystem, realFileSystem } from '../../src/vault/files.ts';

/** A file system whose process dies at the change with this number. */
export function dying(at: number): FileSystem {
  let changes = 0;
  const die = <A extends unknown[], R>(call: (...args: A) => Promise<R>) => {
    return async (...args: A): Promise<R> => {
      changes += 1;
      if (changes >= at) throw new Error('the process is gone');
      return call(...args);
    };
  };
  return { ...realFileSystem, rename: die(realFileSystem.rename), unlink: die(realFileSystem.unlink) };
}
