import { rename, rm, writeFile } from 'node:fs/promises';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import { runRead } from '../../ports/answer.ts';
import { listBackupFiles, PIECE_BYTES, readBackupPiece } from '../../ports/commands/files/backups.ts';
import type { ReadHost } from '../../ports/host.ts';
import { type BackupPlace, filesIn, type Listing } from './places.ts';

/** Returns a directory of a machine as a place with backups. keelson reads it over SSH, and needs neither etcd nor the backup script there. */
export function placeOnMachine(host: ReadHost, folder: string, kind: 'own' | 'mounted'): BackupPlace {
  let listing: Promise<Listing> | undefined;
  const list = (signal: AbortSignal): Promise<Listing> => {
    listing ??= runRead(host, listBackupFiles(folder, kind), signal).then(
      ({ stdout }) => ({ files: filesIn(stdout.split('\n')) }),
      (error: unknown) => ({ why: reasonOf(error, signal) }),
    );
    return listing;
  };
  return {
    label: host.id,
    kind: 'machine',
    list,
    get: async (name, file, signal) => {
      const listed = await list(signal);
      if ('why' in listed) return listed.why;
      const found = listed.files.find((one) => one.name === name);
      if (found === undefined) return 'this backup is not there';
      const partial = `${file}.partial`;
      try {
        await writeFile(partial, piecesOf(host, `${folder}/${name}`, found.sizeBytes, signal), { mode: 0o600 });
        await rename(partial, file);
        return null;
      } catch (error) {
        await rm(partial, { force: true });
        if ((error as NodeJS.ErrnoException).syscall === undefined) return reasonOf(error, signal);
        throw new KeelsonError('backup.unwritten', cannotWrite(file, error), { where: file, cause: error });
      }
    },
  };
}

async function* piecesOf(host: ReadHost, path: string, bytes: number, signal: AbortSignal): AsyncGenerator<Buffer> {
  for (let n = 0; n * PIECE_BYTES < bytes; n++) {
    const { stdout, stderr } = await runRead(host, readBackupPiece(path, n), signal);
    const piece = Buffer.from(stdout, 'base64');
    if (piece.length !== Math.min(PIECE_BYTES, bytes - n * PIECE_BYTES))
      throw new KeelsonError('backup.unfetched', stderr.trim() || `${path} has changed during the download`);
    yield piece;
  }
}

function reasonOf(error: unknown, signal: AbortSignal): string {
  signal.throwIfAborted();
  return asKeelsonError(error).message;
}
