import type { open } from 'node:fs/promises';

/**
 * The error codes of file systems that cannot sync a directory, such as some network file systems. These errors are ignored, because there is no other way to
 * sync.
 */
const CANNOT_SYNC: readonly unknown[] = ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

/** Syncs a directory, so that files that were created or renamed in it keep their names after a power failure. */
export async function syncFolder(fs: { open: typeof open }, path: string): Promise<void> {
  const handle = await fs.open(path, 'r');
  try {
    await handle.sync();
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && CANNOT_SYNC.includes(error.code))) throw error;
  } finally {
    await handle.close();
  }
}
