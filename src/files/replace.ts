import { randomBytes } from 'node:crypto';
import { open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { copyOwnerAndMode, setMode } from './owner.ts';

export interface ReplaceOptions {
  /** Mode of a new file; 600 by default. If a file is replaced, its old mode stays, unless `forced` is set. */
  mode?: number;
  forced?: boolean;
  /** Whether the content is synced to disk; true by default. Use false only for files that can be recreated, because a crash may then leave an empty file. */
  synced?: boolean;
}

/** Replaces a file's content and keeps its owner. After a crash at any moment the file has the old content or the new one. */
export async function replaceFile(path: string, content: string, options: ReplaceOptions = {}): Promise<void> {
  const { mode = 0o600, forced = false, synced = true } = options;
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}.tmp`);
  const handle = await open(temporary, 'wx', mode);
  try {
    try {
      await copyOwnerAndMode(handle, path);
      if (forced) await setMode(() => handle.chmod(mode));
      await handle.writeFile(content);
      if (synced) await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}
