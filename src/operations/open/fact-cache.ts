import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { makeFolder } from '../../files/owner.ts';
import { replaceFile } from '../../files/replace.ts';
import type { Cache } from '../../ports/cache.ts';

interface Place {
  env: NodeJS.ProcessEnv;
  home: string;
}

/**
 * Returns the path of the fact cache, in the user's cache directory. Each vault has its own file. keelson's cache directory must be private to the user,
 * because Node.js also caches keelson's compiled code there.
 */
export function factCacheFile(vaultFolder: string, from: Place = here()): string {
  const name = createHash('sha256').update(vaultFolder).digest('hex').slice(0, 16);
  return join(cacheFolder(from), 'facts', `${name}.json`);
}

export function cacheFolder({ env, home }: Place = here()): string {
  const xdg = env.XDG_CACHE_HOME;
  return join(xdg !== undefined && isAbsolute(xdg) ? xdg : join(home, '.cache'), 'keelson');
}

export function factCache(vaultFolder: string, from: Place = here()): Cache {
  const file = factCacheFile(vaultFolder, from);
  return {
    read: async () => readFile(file, 'utf8').catch(() => null),
    write: async (text) => {
      try {
        await makeFolder(dirname(file));
        await replaceFile(file, text, { synced: false });
      } catch {
        // A failed write is ignored. The next command then reads the facts from the machines again.
      }
    },
  };
}

function here(): Place {
  return { env: process.env, home: homedir() };
}
