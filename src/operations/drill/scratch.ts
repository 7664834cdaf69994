import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createWatcher } from '../../host/watcher.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';

/** Makes a directory for a backup on this computer. It is removed when it is disposed of, and when keelson is killed. */
export async function scratchFolder(): Promise<AsyncDisposable & { path: string }> {
  const path = await mkdtemp(join(tmpdir(), 'keelson-drill-')).catch((cause: unknown) => {
    throw new KeelsonError('backup.unwritten', cannotWrite(tmpdir(), cause), { action: NEEDS_SPACE, cause });
  });
  const watcher = createWatcher(path);
  watcher.start();
  return {
    path,
    [Symbol.asyncDispose]: async () => {
      await rm(path, { recursive: true, force: true, maxRetries: 3 });
      watcher.close();
    },
  };
}

export const NEEDS_SPACE =
  'Set TMPDIR to a writable directory with space for the backup, and run the same command again.';
