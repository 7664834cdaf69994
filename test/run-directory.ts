import { join } from 'node:path';

/** Returns a command that uses `FOLDER/run` in place of /run/keelson, which only root may write and all tests would share. */
export function withRunDirectory(
  folder: string,
  [program, ...args]: readonly [string, ...string[]],
): [string, ...string[]] {
  return [program, ...args.map((word) => word.replaceAll('/run/keelson', join(folder, 'run')))];
}
