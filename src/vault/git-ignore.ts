import { join } from 'node:path';
import { isTracked } from '../files/git-ignore.ts';
import { APPLIED_HERE_FILE } from './applies.ts';
import { type FileSystem, readOptional, writeAtomic } from './files.ts';

const HEAD = '# keelson writes this file. Delete this line to keep your own.\n';
/** Each fetch changes the cache. If git tracked it, a pull would end in a conflict. */
const CACHE = '*\n!known_hosts\n';
/** These concern only this computer. */
const LOCAL = `.gitignore\n${APPLIED_HERE_FILE}\nunstored.json\nvault.lock\nset-aside-*/\n`;

/** Makes git ignore all of a vault's directory but the host keys. A team that commits its vault goes on committing all of it. */
export async function keepCacheOutOfGit(fs: FileSystem, folder: string): Promise<void> {
  const path = join(folder, '.gitignore');
  const present = await readOptional(fs, path).catch(() => '');
  if (present !== null && !present.startsWith(HEAD)) return;
  const wanted = HEAD + ((await isTracked(join(folder, 'cluster.age'))) ? LOCAL : CACHE);
  if (wanted !== present) await writeAtomic(fs, path, wanted);
}

/** Creates the `.gitignore` of a directory whose content concerns only this computer. */
export async function keepAllOutOfGit(fs: FileSystem, folder: string): Promise<void> {
  const path = join(folder, '.gitignore');
  if ((await readOptional(fs, path).catch(() => '')) === null) await writeAtomic(fs, path, '*\n');
}
