import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/** A backup is read in pieces of this size. */
export const PIECE_BYTES = 8 * 2 ** 20;

/**
 * Prints `NAME BYTES` for each backup in a directory. The machine's `own` directory may be missing. A `mounted` one fails unless it is on a disk of its own.
 */
export function listBackupFiles(folder: string, kind: 'own' | 'mounted'): ReadCommand {
  return readCommand('list-backups', script(shellFile(import.meta.url, './list-backups.sh'), [folder, kind]));
}

/** Prints a piece of a file in base64. The pieces are numbered from 0. A file that cannot be read gives too few bytes. */
export function readBackupPiece(path: string, piece: number): ReadCommand {
  const text = 'dd if="$1" bs="$2" skip="$3" count=1 iflag=fullblock status=none | base64 -w0';
  const argv = script(text, [path, String(PIECE_BYTES), String(piece)]);
  // The timeout allows for 40 kB per second.
  return readCommand('read-backup', argv, { secret: true, outputLimit: 2 * PIECE_BYTES, timeoutMs: 300_000 });
}
