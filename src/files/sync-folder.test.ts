import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { syncFolder } from './sync-folder.ts';

/** The sync of a directory ends with an error, as on some network file systems. */
function failingWith(code: string): { open: typeof open } {
  return {
    open: async (...args) => {
      const handle = await open(...args);
      handle.sync = async () => {
        throw Object.assign(new Error(code), { code });
      };
      return handle;
    },
  };
}

it('goes on where folders cannot be synced, and not when the disk fails', async () => {
  await syncFolder({ open }, tmpdir());
  await syncFolder(failingWith('EINVAL'), tmpdir());
  await expect(syncFolder(failingWith('EIO'), tmpdir())).rejects.toThrow('EIO');
});
