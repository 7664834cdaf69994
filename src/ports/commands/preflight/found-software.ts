import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/**
 * Finds software that was installed before keelson, at the paths where a bundle's software is installed. Prints `program=PATH|SHA256` for each file at these
 * paths that is not in keelson's list of placed files, and `state=FOLDER` if containerd has stored anything in that directory.
 */
export function foundSoftware(stamps: string, state: string, programs: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './found-software.sh');
  // The timeout allows for a slow disk that reads 10 MB per second. The command reads only files that keelson has not placed.
  return readCommand('found-software', script(text, [stamps, state, ...programs]), { timeoutMs: 120_000 });
}
