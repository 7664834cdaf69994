import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import type { RunProcess } from '../../model/events.ts';
import { processStates, thisOperator } from '../open/local.ts';
import { unwritten } from './download.ts';

type Owner = RunProcess & { operator: string };

/** Locks a work directory, because two runs at the same time would write to the same files. Returns a function that unlocks it. */
export async function claim(folder: string): Promise<() => Promise<void>> {
  const file = join(folder, 'owner.json');
  const own = JSON.stringify(await thisOperator('bundle create'));
  await writeFile(file, own, { flag: 'wx' }).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') return unwritten(file)(error);
    const owner = await readOwner(file);
    const state = owner === null ? 'dead' : (await processStates())(owner);
    if (owner !== null && state === 'running')
      throw new KeelsonError('bundle.busy', `the process ${owner.pid} of this computer is making this bundle`);
    // Lock files from older versions of keelson have no pid namespace. If the owner of such a file cannot be checked, it is treated as dead.
    if (owner?.operatorPidNamespace !== undefined && state === 'unknown')
      throw new KeelsonError(
        'bundle.busy',
        `process ${owner.pid} on ${owner.operator}, which cannot be seen from here, is making this bundle`,
        {
          action: `Wait until that process has ended, or choose another directory with --out. If the process is gone, remove ${file}.`,
        },
      );
    return writeFile(file, own).catch(unwritten(file));
  });
  return () => rm(file, { force: true });
}

/** Reads the owner from a lock file. Returns null if the file is incomplete, for example because its writer was killed. */
async function readOwner(file: string): Promise<Owner | null> {
  try {
    return JSON.parse(await readFile(file, 'utf8')) as Owner;
  } catch {
    return null;
  }
}
