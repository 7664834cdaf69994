import { chown, type FileHandle, mkdir, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

// These functions set the owners of new files. Under sudo, keelson runs as root but writes to the directories of the user who called sudo. That user could not read
// files that belong to root.

interface Owner {
  uid: number;
  gid: number;
}

/** Copies the owner, group and mode of `path` to the open file that will replace it, as far as the current user is permitted to. */
export async function copyOwnerAndMode(handle: FileHandle, path: string): Promise<void> {
  const old = await stat(path).catch(() => null);
  if (old === null) return giveToCaller(handle, dirname(path));
  const made = await handle.stat();
  try {
    if (made.uid !== old.uid || made.gid !== old.gid)
      await handle.chown(old.uid, old.gid).catch(() => handle.chown(made.uid, old.gid));
    await handle.chmod(old.mode & 0o777);
  } catch {
    // The group could not be changed, or the file system has no groups. The old mode is not copied then, because it might give access to the wrong group.
  }
}

/** Sets a file's mode. Ignores the error if the file system has no modes, or the file belongs to another user. */
export async function setMode(set: () => Promise<void>): Promise<void> {
  await set().catch((error: NodeJS.ErrnoException) => {
    if (!['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'].includes(error.code ?? '')) throw error;
  });
}

/** Gives a new file to the user who called sudo, if its directory belongs to that user. */
export async function giveToCaller(handle: FileHandle, folder: string): Promise<void> {
  const owner = await callerIn(folder);
  if (owner !== null) await handle.chown(owner.uid, owner.gid);
}

/** Creates the directory and its missing parents, so that only their owner has access. Returns the first directory that was created. */
export async function makeFolder(path: string, make: typeof mkdir = mkdir): Promise<string | undefined> {
  const whole = resolve(path);
  const first = await makeWithParents(whole, make);
  const owner = first === undefined ? null : await callerIn(dirname(first));
  if (first === undefined || owner === null) return first;
  for (let made = whole; made.length >= first.length; made = dirname(made)) await chown(made, owner.uid, owner.gid);
  return first;
}

/**
 * Creates a directory and its parents, and returns the first directory that it created. Node's recursive mkdir is not used, because it loops for ever in /proc,
 * where HOME may point by mistake.
 */
async function makeWithParents(path: string, make: typeof mkdir): Promise<string | undefined> {
  const makeOne = async (): Promise<string | undefined> => {
    try {
      await make(path, { mode: 0o700 });
      return path;
    } catch (error) {
      const found = await stat(path).catch(() => null);
      if (found?.isDirectory() === true) return undefined;
      throw error;
    }
  };
  if ((await stat(dirname(path)).catch(() => null)) !== null) return makeOne();
  const first = await makeWithParents(dirname(path), make);
  const own = await makeOne();
  return first ?? own;
}

/**
 * Returns the directory's owner if that owner is the user who called sudo; otherwise null. Under sudo, keelson creates files as root. It is safe to make that
 * user their owner, because the user can access them with sudo anyway.
 */
async function callerIn(folder: string): Promise<Owner | null> {
  const caller = process.getuid?.() === 0 ? Number(process.env.SUDO_UID ?? 0) : 0;
  if (caller === 0) return null;
  const { uid, gid } = await stat(folder);
  return uid === caller ? { uid, gid } : null;
}
