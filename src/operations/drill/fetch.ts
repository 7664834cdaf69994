import { rm, statfs } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import { word } from '../../model/shell-word.ts';
import { plainText, size } from '../../model/text.ts';
import { contentsOf } from '../backup/copies.ts';
import { type BackupList, isNameOnTarget, listOf, newestIn, type StoredBackup } from '../backup/list.ts';
import { isHere, type OpenTargets, openTargets } from '../backup/open-targets.ts';
import type { BackupPlace } from '../backup/places.ts';
import { type BackupContents, verifyBackup } from '../backup/verify.ts';
import type { Context, OpenOptions } from '../open/context.ts';
import type { NotTested, Unread } from './report.ts';
import { NEEDS_SPACE } from './scratch.ts';

/** A verified backup on this computer, and what was found on the way. */
export interface Fetched {
  name: string;
  /** null if no target has an intact copy. */
  backup: BackupContents | null;
  targets: readonly string[];
  unread: readonly Unread[];
  notTested: readonly NotTested[];
}

export function onThisComputer(backup: BackupContents): Fetched {
  return { name: basename(backup.file), backup, targets: [], unread: [], notTested: [] };
}

interface Fetching {
  /** A file, a name on the targets, or `latest`. */
  named: string;
  /** Receives the downloads. */
  folder: string;
  note: (text: string) => void;
  signal: AbortSignal;
}

/** Verifies a file, or else the copy on each target: in an emergency, any of them may be the only one left. */
export async function fetchForDrill(context: Context, options: OpenOptions, request: Fetching): Promise<Fetched> {
  const { named, note, signal } = request;
  const hasTargets = context.config.spec.backup !== undefined;
  if (named === 'latest' && !hasTargets)
    throw new KeelsonError('usage', 'latest is the newest scheduled backup, but cluster.yaml has no spec.backup', {
      action: 'Name a backup’s file: keelson backup drill FILE. keelson backup create makes one.',
    });
  if (named !== 'latest' && !(hasTargets && isNameOnTarget(named) && !(await isHere(named)))) {
    note(`verifying ${word(named)}`);
    return onThisComputer(await verifyBackup(named, context.identityFile));
  }
  await using opened = await openTargets(options, context);
  const list = await listOf(opened, signal);
  if (list.backups.length === 0 && list.unseen.length > 0) {
    const why = list.unseen.map((one) => plainText(one.why)).join('; ');
    throw new KeelsonError('backup.unfetched', `this computer sees no backup on the targets: ${why}`);
  }
  const stored =
    named === 'latest'
      ? toDrill(opened, list)
      : [...list.backups, ...(list.odd ?? [])].find(({ name }) => name === named);
  if (stored === undefined)
    throw new KeelsonError('backup.unfetched', `no target that this computer can read has ${named}`, {
      action: 'Use a name that keelson backup list shows, or latest.',
    });
  await mustHaveSpace(request.folder, stored.sizeBytes * Math.min(2, stored.targets.length));
  const [targets, unread, notTested]: [string[], Unread[], NotTested[]] = [[], [], []];
  let backup: BackupContents | null = null;
  for (const place of opened.places) {
    const { label, kind } = place;
    // Each machine makes backups of its own, so its copy is read only if no target has one.
    if (kind === 'machine' && (backup !== null || !stored.targets.includes(label))) continue;
    if (!stored.targets.includes(label)) {
      const unseen = list.unseen.find(({ target }) => target === label)?.why;
      const why = unseen === undefined ? 'this backup is not there' : `this computer cannot read it: ${unseen}`;
      notTested.push({ what: label, because: 'target', why: plainText(why) });
      continue;
    }
    note(`fetching ${stored.name} from ${label} (${size(stored.sizeBytes)})`);
    const file = join(request.folder, backup === null ? stored.name : 'further.backup');
    const found = await fetchCopy(opened, stored.name, place, file, signal);
    if (typeof found === 'string')
      unread.push({ resource: 'backup', name: label, cause: 'copy', why: plainText(found) });
    else {
      targets.push(label);
      backup ??= found;
    }
    if (backup?.file !== file) await rm(file, { force: true });
  }
  return { name: stored.name, backup, targets, unread, notTested };
}

/** Returns the newest backup on a target, because it must serve when the machines are lost. Without one, returns the newest on a machine. */
function toDrill({ members }: OpenTargets, list: BackupList): StoredBackup {
  const isTarget = (label: string): boolean => !members.some((id) => id === label);
  return list.backups.find(({ targets }) => targets.some(isTarget)) ?? newestIn(list);
}

/** Returns the verified copy of one target, or the reason why there is none. */
async function fetchCopy(opened: OpenTargets, name: string, { get }: BackupPlace, file: string, signal: AbortSignal) {
  const why = await get(name, file, signal);
  if (why !== null) return `the download failed: ${why}`;
  const found = await contentsOf(file, opened.identityFile);
  return found instanceof KeelsonError
    ? found.message.replace(`${file} cannot be used`, 'its copy is damaged').replace(file, 'its copy')
    : found;
}

/** A full disk of this computer must not count as a fault of the backup. */
async function mustHaveSpace(folder: string, bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(folder);
  if (bavail * bsize >= bytes) return;
  const message = `the drill needs ${size(bytes)} in ${folder}, which has ${size(bavail * bsize)}`;
  throw new KeelsonError('backup.unwritten', message, { where: folder, action: NEEDS_SPACE });
}
