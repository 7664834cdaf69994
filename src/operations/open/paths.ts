import { readlink, realpath, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';

/** Resolves a path from the configuration: `~/` is the user's home, and any other relative path starts from `folder`. */
export function resolvePath(path: string, folder: string): string {
  const found = withHome(path);
  return isAbsolute(found) ? found : resolve(folder, found);
}

/** Replaces a `~` that stands alone or before a `/` with the home directory. */
export function withHome(path: string): string {
  return path === '~' || path.startsWith('~/') ? join(homeFolder(), path.slice(1)) : path;
}

/** Returns HOME, else the home directory from the system's user database. Throws if there is none, as may happen in a container. */
export function homeFolder(): string {
  try {
    return homedir();
  } catch (error) {
    throw new KeelsonError(
      'usage',
      'there is no home directory: HOME is not set, and the system does not know this user',
      {
        action: 'Set HOME, or write paths without ~.',
        cause: error,
      },
    );
  }
}

/**
 * Returns the path to write to when `path` is to be replaced. A symbolic link, such as /dev/stdout, is resolved, so that the link itself is kept. Rejects a
 * device, because it would be replaced by a regular file. Rejects a pipe, because keelson would block for ever.
 */
export async function fileToReplace(path: string): Promise<string> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => error);
  if (found instanceof Error) {
    // The path may be a dangling link, for example to a disk that is not mounted. The new file is then created at the link's target.
    const target = found.code === 'ENOENT' ? await readlink(path).catch(() => null) : null;
    return target === null ? path : fileToReplace(resolve(await realpath(dirname(path)), target));
  }
  // If the path is a directory, the later attempt to write reports the problem.
  if (found.isFile() || found.isDirectory()) return realpath(path);
  throw new KeelsonError('usage', `${path} is a device or a pipe, not a file that keelson can replace`, {
    where: path,
    action: 'Choose an ordinary file.',
  });
}
