import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';

/** The directory for a test's files. It is in memory, where a sync waits for no disk, or the usual temporary directory where that is impossible. */
export const memoryFolder = isWritable('/dev/shm') ? '/dev/shm' : tmpdir();

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
