import { randomBytes } from 'node:crypto';
import * as nodeFs from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { copyOwnerAndMode, makeFolder, setMode } from '../files/owner.ts';
import { syncFolder } from '../files/sync-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead, cannotWrite } from '../model/file-error.ts';
import { vaultText } from '../model/vault-text.ts';

/** The functions of the file system that the vault uses. Tests replace them with functions that fail at a chosen call, as in a crash. */
export type FileSystem = Pick<
  typeof nodeFs,
  'chmod' | 'link' | 'mkdir' | 'open' | 'readdir' | 'readFile' | 'rename' | 'stat' | 'unlink'
>;

export const realFileSystem: FileSystem = nodeFs;

const FOLDER_MODE = 0o700;
const FILE_MODE = 0o600;
const TEMPORARY = /^\..+\.tmp$/;

/**
 * Writes a file. After a crash at any moment the file has either the old or the new content, never a part of it. `verify` gets the new content as read back
 * from the disk, before it replaces the old content. If `verify` rejects, the old content stays.
 */
export async function writeAtomic(
  fs: FileSystem,
  path: string,
  content: string,
  verify?: (text: string) => Promise<void>,
): Promise<void> {
  await failingAs(path, async () => {
    const temporary = await writeTemporary(fs, path, content);
    try {
      if (verify !== undefined) await verify(await fs.readFile(temporary, 'utf8'));
      await fs.rename(temporary, path);
    } catch (error) {
      await fs.unlink(temporary).catch(() => undefined);
      throw error;
    }
    await syncFolder(fs, dirname(path));
  });
}

/** The errors of file systems without hard links: shared folders of virtual machines, FAT and some network file systems. */
const NO_LINKS: readonly string[] = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

/** Like {@link writeAtomic}, but never replaces a file. If the file exists, nothing is written and the result is false. */
export async function createAtomic(fs: FileSystem, path: string, content: string): Promise<boolean> {
  return failingAs(path, async () => {
    const temporary = await writeTemporary(fs, path, content);
    try {
      await fs.link(temporary, path);
    } catch (error) {
      if (errorCode(error) === 'EEXIST') return false;
      // The temporary file is gone, so write it again. The lock holder cleans up temporary files of crashed writers, and may also delete that of a process that
      // is waiting for the lock.
      if (errorCode(error) === 'ENOENT') return createAtomic(fs, path, content);
      if (NO_LINKS.includes(errorCode(error)))
        throw new KeelsonError(
          'vault.write-failed',
          `keelson needs hard links to create ${path} safely, but its file system does not support them`,
          {
            where: path,
            action:
              'Keep the vault and your age identity on a file system with hard links. Give their places with --vault FOLDER and --identity FILE.',
            cause: error,
          },
        );
      throw error;
    } finally {
      await fs.unlink(temporary).catch(() => undefined);
    }
    await syncFolder(fs, dirname(path));
    return true;
  });
}

/** Reads a file of the vault; null when it does not exist. Throws `vault.unreadable` or `vault.merge-conflict`. */
export async function readOptional(fs: FileSystem, path: string): Promise<string | null> {
  let raw: string;
  try {
    raw = await fs.readFile(path, 'utf8');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    throw new KeelsonError('vault.unreadable', cannotRead(path, error), {
      where: path,
      cause: error,
    });
  }
  return vaultText(raw, path);
}

/** Creates the directory and its missing parents, accessible only to this user. */
export async function ensureFolder(fs: FileSystem, path: string): Promise<void> {
  await failingAs(path, async () => {
    const first = await makeFolder(path, fs.mkdir);
    if (first === undefined) return;
    for (let made = path; made.length >= first.length; made = dirname(made)) await syncFolder(fs, dirname(made));
  });
}

/**
 * Removes other users' permissions on the directory, which a copy or a checkout of the vault may have given them. If the directory belongs to another user, as in
 * some CI jobs, its permissions stay unchanged. That is safe, because secrets in the vault are encrypted.
 */
export async function makePrivate(fs: FileSystem, path: string): Promise<void> {
  await failingAs(path, async () => {
    const { mode } = await fs.stat(path);
    if ((mode & 0o077) !== 0) await setMode(() => fs.chmod(path, FOLDER_MODE));
  });
}

/** Removes the temporary files that crashed writers have left. Only the process that holds the directory's lock may call this function. */
export async function removeTemporaries(fs: FileSystem, folder: string): Promise<void> {
  const names = await fs.readdir(folder);
  for (const name of names.filter((n) => TEMPORARY.test(n))) await fs.unlink(join(folder, name)).catch(() => undefined);
}

export function errorCode(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : 'unknown reason';
}

export async function failingAs<T>(path: string, body: () => Promise<T>): Promise<T> {
  try {
    return await body();
  } catch (error) {
    if (error instanceof KeelsonError) throw error;
    throw new KeelsonError('vault.write-failed', cannotWrite(path, error), {
      where: path,
      cause: error,
    });
  }
}

async function writeTemporary(fs: FileSystem, path: string, content: string): Promise<string> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}.tmp`);
  const handle = await fs.open(temporary, 'wx', FILE_MODE);
  try {
    await copyOwnerAndMode(handle, path);
    await handle.writeFile(content);
    await handle.sync();
  } catch (error) {
    await fs.unlink(temporary).catch(() => undefined);
    throw error;
  } finally {
    await handle.close();
  }
  return temporary;
}
