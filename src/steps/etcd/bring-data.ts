import { fullName } from '../../desired/images.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import type { Member } from '../../desired/types.ts';
import type { ManifestFact, View } from '../../facts/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { restoreToolOf } from '../../model/restore-tool.ts';
import { restoreMember } from '../../ports/commands/etcd/restore.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestVersion } from '../../render/manifest.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { fetchRestoreImage } from './restore-image.ts';

/** Returns a finding when the member's etcd version cannot use the backup's data. */
export function otherVersion(manifest: ManifestFact, on: HostId, etcdVersion: string): Finding | null {
  const version = minorOf(manifest.is === 'made' ? manifestVersion(manifest.text) : null);
  if (version === null || version === minorOf(etcdVersion)) return null;
  const message = `the backup is from etcd ${etcdVersion}, but ${on} runs ${version}: etcd takes only data of its own minor version`;
  return refusal('backup.version', message, on);
}

function minorOf(version: string | null): string | null {
  return /^\d+\.\d+/.exec(version ?? '')?.[0] ?? null;
}

interface BroughtData {
  file: string;
  etcdVersion: string;
  sha256: string;
  sizeBytes: number;
  bump: number;
  token: string;
  insteadOf: string;
  /**
   * The unique id of this restore. The new data is prepared in the directory `.etcd-restored-<id>`, next to the member's current data. Empty when no member
   * exists yet.
   */
  restore: string;
}

/** Creates a member's data directory from a backup. The data describes a new etcd cluster that consists of `members`. */
export async function bringData(
  ctx: StepContext,
  view: View,
  { member, members, image }: { member: Member; members: readonly Member[]; image: string },
  { file, sha256, sizeBytes, etcdVersion, ...ofCluster }: BroughtData,
): Promise<void> {
  const content = (): AsyncIterable<Uint8Array> => ctx.vault.backupDatabase(file);
  await mustBeThere(file, content());
  const { desired } = view;
  const named = restoreToolOf(image, etcdVersion);
  const tool = { ...named, image: fullName(named.image) };
  await fetchRestoreImage(ctx, view, member.host, tool.image);
  ctx.note('copying the backup to the machine');
  const artefact = { source: file, content, path: paths.snapshot, mode: '600', sha256, sizeBytes };
  const note = (text: string): void => ctx.note(`backup: ${text}`);
  await ctx.host.putArtefact({ ...artefact, note, idle: ctx.idle }, ctx.signal);
  const { dataDir } = desired.config.spec.etcd;
  const place = { socket: socketPath(desired.criSocket), tool, dataDir, snapshot: paths.snapshot };
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  const { name, peerUrl } = member;
  await runOrThrow(ctx, restoreMember(place, { name, peerUrl, initialCluster, ...ofCluster }));
}

/**
 * Checks that the backup file is readable, before the transfer starts. Otherwise a missing file would look like a transfer that the machine has interrupted.
 * The file may be missing when an apply on another computer continues the restore, because that apply looks for the file at the original path.
 */
async function mustBeThere(file: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    for await (const _piece of content) break;
  } catch (error) {
    const { code, message, details } = asKeelsonError(error);
    const action = `Put a copy of that backup at ${file} on this computer, and run the same command again.`;
    throw new KeelsonError(code, message, { ...details, action });
  }
}

/**
 * Returns the number by which the restore raises etcd's revision. Controllers and kubelets remember the revisions that they have seen, and would miss changes
 * with lower revisions. The new revision is the number of microseconds since 1970. No etcd has made that many writes, even across earlier restores.
 */
export function revisionBump(revision: number, now: Date): number {
  const wanted = now.getTime() * 1000;
  // `revision` can exceed `wanted` only if the clock was set back after an earlier restore. The revision is then raised by a fixed amount instead.
  return wanted > revision ? wanted - revision : 1_000_000_000;
}
