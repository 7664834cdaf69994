import type { RestoreTool } from '../../../model/restore-tool.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/** The prefix of the directories in etcd's data directory that contain the data from before a restore. */
export const BEFORE_RESTORE = '.etcd-before-';

/**
 * Old etcd data is normally moved to `.etcd-before-<cluster id>`. If a restore or etcdctl has removed the member from etcd, its data is moved to
 * `.etcd-before-removed` instead. This constant is the last word of that name.
 */
export const LET_GO = 'removed';

/** The prefix of a directory with restored etcd data that no etcd has used yet. The name ends with the restore's unique token. */
export const RESTORED = '.etcd-restored-';

/**
 * The name prefix of a marker file in restored data. The name ends with the id of the cluster that the restore replaces, and the file contains the restore's
 * token. The file is deleted once the vault has recorded the new cluster's id.
 */
export const INSTEAD_OF = '.restored-instead-of-';

/**
 * Moves etcd's `member` directory into a sibling directory, whose name contains `clusterId`. Nothing is deleted.
 * If `restored` is given, it is the unique token of a restore. The data of that restore then becomes the new `member` directory.
 * The old `member` directory may itself come from an earlier, interrupted restore. It is still kept, under a separate name, because etcd may have served
 * clients from it.
 */
export function putAside(dataDir: string, clusterId: string, restored = ''): WriteCommand {
  const text = shellFile(import.meta.url, './put-aside.sh');
  return writeCommand('put-aside', script(text, [dataDir, clusterId, restored]), {
    mayBeLong: true,
    timeoutMs: 120_000,
  });
}

/** Puts back a member's data that an interrupted restore has set aside. Restored data that no etcd has used is deleted. */
export function putBack(dataDir: string, clusterId: string): WriteCommand {
  const text = shellFile(import.meta.url, './put-back.sh');
  return writeCommand('put-back', script(text, [dataDir, clusterId]), { timeoutMs: 60_000 });
}

/**
 * Restores a member's data for a new cluster from a snapshot. The data is written to a temporary directory, and moved into
 * place only when it is complete.
 * - `bump` is added to the revision.
 * - `insteadOf` is the id of the cluster that the data replaces, or empty.
 * - `restore` is a token that identifies the restore operation, or empty. If it is set, the member keeps running, and the new data is stored beside the current
 *   data. {@link putAside} later swaps the two.
 */
export function restoreMember(
  place: { socket: string; tool: RestoreTool; dataDir: string; snapshot: string },
  member: {
    name: string;
    peerUrl: string;
    initialCluster: string;
    token: string;
    bump: number;
    insteadOf: string;
    restore: string;
  },
): WriteCommand {
  const text = shellFile(import.meta.url, './restore-member.sh');
  const { socket, tool, dataDir, snapshot } = place;
  const { name, peerUrl, initialCluster, token, bump, insteadOf, restore } = member;
  const own = [name, peerUrl, token, String(bump), insteadOf, initialCluster, restore];
  const args = [socket, tool.image, dataDir, snapshot, ...own, tool.program];
  // The timeout allows for the largest database (8 GB) on a slow disk that writes 10 MB per second.
  return writeCommand('restore-member', script(text, args), { mayBeLong: true, timeoutMs: 1_800_000 });
}
