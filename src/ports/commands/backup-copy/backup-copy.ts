import type { RestoreTool } from '../../../model/restore-tool.ts';
import { Secret } from '../../../model/secret.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { type CommandOptions, script, type WriteCommand, writeCommand } from '../../command.ts';

// These commands control a temporary etcd and API server for a backup. They touch nothing of the cluster, so they run without its lock.

function control(folder: string, words: readonly string[], options: CommandOptions = {}): WriteCommand {
  const argv = script(shellFile(import.meta.url, './control.sh'), [folder, ...words]);
  return writeCommand('backup-copy', argv, { timeoutMs: 120_000, ...options });
}

/**
 * Checks memory, disk space and images, and starts the unit that waits for the copy's files. Prints `lacks-etcd` if etcd's image is missing. With a `bump` of
 * the revision, the snapshot is restored as in a real restore, and its keys are counted.
 */
export function beginCopy(
  folder: string,
  place: { socket: string; etcd: RestoreTool; serverImage: string | null },
  databaseBytes: number,
  bump = 0,
): WriteCommand {
  const { socket, etcd, serverImage } = place;
  const mebibytes = String(Math.ceil(databaseBytes / 2 ** 20));
  const words = ['begin', socket, etcd.image, serverImage ?? '-', mebibytes, etcd.program, String(bump)];
  return control(folder, words, { stdin: shellFile(import.meta.url, './serve.sh') });
}

/** Stores the command's input in the directory that the containers see as /copy. `etcd.db` starts etcd, and `arguments` starts the API server. */
export function putInCopy(
  folder: string,
  name: string,
  content: Secret | { sha256: string; sizeBytes: number },
): WriteCommand {
  if (content instanceof Secret) return control(folder, ['put', name, content.sha256()], { stdin: content });
  // The timeout allows for 50 kB per second.
  const timeoutMs = 120_000 + Math.ceil(content.sizeBytes / 50);
  return control(folder, ['put', name, content.sha256], { timeoutMs });
}

/** Prints `NAME|BASE64` for those of `note`, `keys`, `port`, `apiserver.crt`, `failed` and `broken` that exist. A copy that is not asked for a minute removes itself. */
export function copyState(folder: string): WriteCommand {
  return control(folder, ['state']);
}

export function endCopy(folder: string): WriteCommand {
  return control(folder, ['end']);
}
