import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/**
 * Finds software that was on the machine before keelson. `programs` are the paths at which keelson installs the programs of a bundle. The file `stamps` lists
 * the files that keelson has placed. Prints `program=PATH|SHA256` for each existing program that is not in that list. Prints `state=FOLDER` if containerd has
 * stored anything in the directory `state`.
 */
export function foundSoftware(stamps: string, state: string, programs: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './found-software.sh');
  // The timeout is long enough to compute the checksums on a slow disk that reads 10 MB per second. Programs that keelson has placed take no time, because they
  // are skipped.
  return readCommand('found-software', script(text, [stamps, state, ...programs]), { timeoutMs: 120_000 });
}
