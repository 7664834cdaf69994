import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import { pathWord } from '../../model/shell-word.ts';
import { withHome } from './paths.ts';

export interface TypedPath {
  path: string;
  /** A note that tells the user how the `~` in the path was interpreted. */
  note?: string;
}

/**
 * Expands `~` in a path from the command line or the environment, because shells do not expand it in `--vault=~/lab`.
 * Earlier versions of keelson did not expand it, and so created a directory literally named `~`. Set `kept` to keep using that directory: if `./~/lab` exists,
 * it is used instead of `lab` in the home directory.
 */
export function typedPath(typed: string, kept: boolean): TypedPath {
  const [first = ''] = typed.split('/');
  if (!first.startsWith('~')) return { path: typed };
  const here = resolve(typed);
  if (first !== '~') {
    if (first === typed || existsSync(resolve(first))) return { path: typed };
    throw new KeelsonError(
      'usage',
      `keelson cannot find ${typed}: it does not expand ${first} to a user’s home directory`,
      {
        action: `Write the absolute path. If you mean a directory that is named ${first}, write ./${typed}.`,
      },
    );
  }
  const path = withHome(typed);
  if (!kept || here === path || !existsSync(here)) return { path };
  return { path: here, note: existsSync(path) ? noteOfBoth(here, path) : noteOf(here, path) };
}

function noteOf(here: string, path: string): string {
  const folder = dirname(path);
  const make = existsSync(folder) ? '' : `mkdir -p ${pathWord(folder)} && `;
  return `${here} is used: an earlier version took ~ for the name of a directory. Move it: ${make}mv ${pathWord(here)} ${pathWord(path)}`;
}

function noteOfBoth(here: string, path: string): string {
  return `${here} is used: an earlier version took ~ for the name of a directory. ${path} also exists, and is ignored. To use that one: mv ${pathWord(here)} ${pathWord(`${here}.old`)}`;
}
