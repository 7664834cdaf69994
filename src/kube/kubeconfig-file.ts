import { open, readFile, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { makeFolder } from '../files/owner.ts';
import { type ReplaceOptions, replaceFile } from '../files/replace.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead, cannotWrite } from '../model/file-error.ts';

/** Returns the file's text; null when the file does not exist. */
export async function readIfThere(path: string): Promise<string | null> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw new KeelsonError('kubeconfig.unreadable', cannotRead(path, error), { where: path, cause: error });
  }
}

export async function writeKubeconfigFile(path: string, content: string, options: ReplaceOptions = {}): Promise<void> {
  await failing(path, () => replaceFile(path, content, options));
}

/** Creates the file's directory if it is missing, as kubectl does. */
export async function makeFolderOf(path: string): Promise<void> {
  await failing(path, async () => {
    await makeFolder(dirname(path));
  });
}

/**
 * Holds kubectl's lock files (`FILE.lock`) while `body` runs, so that keelson and kubectl do not overwrite each other's changes. Fails if a lock file already
 * exists.
 */
export async function withLockFiles<T>([path, ...others]: readonly string[], body: () => Promise<T>): Promise<T> {
  return path === undefined ? body() : withLockFile(path, () => withLockFiles(others, body));
}

async function withLockFile<T>(path: string, body: () => Promise<T>): Promise<T> {
  const lock = `${path}.lock`;
  await failing(path, async () => {
    const handle = await open(lock, 'wx', 0o600).catch((error: unknown) => {
      if (codeOf(error) === 'ENOENT') {
        const message = `${path} cannot be written: the directory ${dirname(path)} does not exist`;
        throw new KeelsonError('kubeconfig.unwritable', message, {
          where: path,
          action: 'Make the directory, or name a file in another one.',
        });
      }
      if (codeOf(error) !== 'EEXIST') throw error;
      throw new KeelsonError('kubeconfig.busy', `${lock} exists: another program is changing ${path}`, { where: lock });
    });
    await handle.close();
  });
  try {
    return await body();
  } finally {
    await unlink(lock).catch(() => undefined);
  }
}

async function failing<T>(path: string, body: () => Promise<T>): Promise<T> {
  try {
    return await body();
  } catch (error) {
    if (error instanceof KeelsonError) throw error;
    throw new KeelsonError('kubeconfig.unwritable', cannotWrite(path, error), { where: path, cause: error });
  }
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
