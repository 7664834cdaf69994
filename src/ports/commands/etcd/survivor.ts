import type { RestoreTool } from '../../../model/restore-tool.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/**
 * Copies a member's data to the directory `copy` beside it, and starts a temporary etcd on the copy. Only this machine can reach that etcd, and the member itself
 * does not change. The copy is needed to read the data, because a restarted member answers no requests without its peers.
 *
 * If an interrupted restore has set the data of cluster `clusterId` aside, that data is copied instead. Prints `none` when the machine has no data.
 *
 * A `tool` makes the command copy only the database, for a member whose WAL is unusable. The temporary etcd then has a new cluster id, and an empty log.
 */
export function wakeSurvivor(
  place: { socket: string; image: string; dataDir: string; pkiDir: string },
  { copy, port, clusterId }: { copy: string; port: number; clusterId: string },
  tool?: RestoreTool,
): WriteCommand {
  const url = `https://127.0.0.1:${port}`;
  const text = shellFile(import.meta.url, './wake-survivor.sh');
  const { socket, image, dataDir, pkiDir } = place;
  const args = [socket, image, dataDir, pkiDir, url, copy, clusterId, ...(tool ? [tool.image, tool.program] : [])];
  // The timeout allows for the largest database (8 GB) on a slow disk that copies 10 MB per second.
  return writeCommand('wake-survivor', script(text, args), { mayBeLong: true, timeoutMs: 1_800_000 });
}

/** Stops the temporary etcd of {@link wakeSurvivor}, and deletes its copy of the data. */
export function endSurvivor(socket: string, dataDir: string, copy: string): WriteCommand {
  const text = shellFile(import.meta.url, './end-survivor.sh');
  return writeCommand('end-survivor', script(text, [socket, dataDir, copy]), { timeoutMs: 60_000 });
}
