import { actionFor, timeIn } from '../../checks/made-backup.ts';
import { lastDue, parseSchedule } from '../../config/fields/schedule.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { OpenTargets } from './open-targets.ts';

/** A backup on one or more targets or machines. */
export interface StoredBackup {
  name: string;
  /** The time of the backup, in ISO 8601. */
  at: string;
  sizeBytes: number;
  /** The targets that have it, and the names of the machines that keep it. */
  targets: readonly string[];
}

/** A backup that `latest` never selects, because it belongs to another cluster or is dated in the future. */
export interface OddBackup extends StoredBackup {
  /**
   * `other-cluster`: another cluster with the same name has made the backup. `future`: the backup's time is in the future, because the clock of its machine was
   * wrong.
   */
  because: 'other-cluster' | 'future';
}

export interface BackupList {
  cluster: string;
  /** The backups, newest first. */
  backups: readonly StoredBackup[];
  /** Backups from another cluster, or dated in the future. `latest` never selects them. Absent if there are none. */
  odd?: readonly OddBackup[];
  /** Targets and machines that this computer cannot read. */
  unseen: readonly { target: string; why: string; action?: string }[];
}

/** The tolerated clock skew between machines. */
const CLOCKS_MS = 300_000;

export async function listOf(
  { cluster, clusterUid, places, clock }: OpenTargets,
  signal: AbortSignal,
): Promise<BackupList> {
  const listed = await Promise.all(places.map(async ({ label, list }) => ({ target: label, ...(await list(signal)) })));
  const unseen = listed.flatMap((one) => ('why' in one ? [{ ...one, ...actionFor(one.why) }] : []));
  const found = listed
    .flatMap((one) => ('files' in one ? one.files.map((file) => ({ ...file, target: one.target })) : []))
    .filter(({ name }) => isNameOnTarget(name) && name.replace(AFTER_CLUSTER, '') === cluster);
  const all = [...Map.groupBy(found, ({ name }) => name)].map(([name, same]) => ({
    name,
    at: timeIn(name),
    sizeBytes: same[0]?.sizeBytes ?? 0,
    targets: same.map(({ target }) => target),
  }));
  all.sort((a, b) => b.at.localeCompare(a.at));
  const now = new Date(clock.now().getTime() + CLOCKS_MS).toISOString();
  const odd = all.flatMap((backup): OddBackup[] => {
    const uid = uidIn(backup.name);
    if (uid !== undefined && !clusterUid.startsWith(uid)) return [{ ...backup, because: 'other-cluster' }];
    return backup.at > now ? [{ ...backup, because: 'future' }] : [];
  });
  const names = new Set(odd.map(({ name }) => name));
  return {
    cluster,
    backups: all.filter(({ name }) => !names.has(name)),
    ...(odd.length === 0 ? {} : { odd }),
    unseen,
  };
}

/** Matches the name of a backup on a target. For an etcd on Kubernetes, the name starts with the namespace and a dot. */
const NAME = /^[a-z0-9.-]+-\d{8}T\d{6}Z(?:-[0-9a-f]{8})?\.backup$/;
const AFTER_CLUSTER = /-\d{8}T\d{6}Z(?:-[0-9a-f]{8})?\.backup$/;
/** Extracts the prefix of the cluster's uid from a backup's name. Backups from older versions of keelson have no uid in their names. */
const UID = /Z-([0-9a-f]{8})\.backup$/;

/** Returns the beginning of the cluster's uid, if the backup's name contains it. */
export function uidIn(name: string): string | undefined {
  return UID.exec(name)?.[1];
}

/** Whether the name has the format of a backup's name on a target. */
export function isNameOnTarget(name: string): boolean {
  return NAME.test(name);
}

/** Returns the newest backup on the readable targets. If there is none, throws an error that explains why. */
export function newestIn({ backups, odd = [], unseen }: BackupList): StoredBackup {
  if (backups[0] !== undefined) return backups[0];
  if (odd.length > 0)
    throw new KeelsonError(
      'backup.unfetched',
      'keelson cannot choose the latest backup: each backup on the targets that it can read belongs to another cluster or is dated in the future',
      {
        action: 'Run keelson backup list to see why. To restore one of them anyway, give its name.',
      },
    );
  const why = unseen.map(({ target, why }) => `${target}: ${why}`).join('; ');
  throw new KeelsonError(
    'backup.unfetched',
    why === '' ? 'no target and no machine has a backup' : `no backup can be seen: ${why}`,
  );
}

/** How long a backup may take to reach its targets. */
const MOST_MS = 1_800_000;

/** A warning that a target cannot be read, so that the newest listed backup may not be the latest. */
export interface Doubt {
  says: string;
  /** Whether a backup was due after the newest listed one, so that an unreadable target may hold a newer backup. */
  mayBeLater: boolean;
}

/** Returns a warning if a target cannot be read and might therefore hold a newer backup. Returns null if all targets are readable. */
export function doubtAbout({ config, members, clock }: OpenTargets, list: BackupList): Doubt | null {
  const schedule = parseSchedule(config.spec.backup?.schedule ?? '');
  const { name, at } = newestIn(list);
  if (list.unseen.length === 0 || schedule === null) return null;
  const due = lastDue(schedule, new Date(clock.now().getTime() - MOST_MS));
  const unseen = list.unseen.map(({ target, why }) => `${target} (${why})`).join(', ');
  // A backup needs a quorum, and each machine in it makes one. So a minority of the machines has no later backup than the others.
  const isMinority =
    list.unseen.every(({ target }) => members.some((id) => id === target)) && 2 * list.unseen.length < members.length;
  if (isMinority || Date.parse(at) >= due.getTime() - CLOCKS_MS)
    return {
      says: `${name} is the latest scheduled backup; these targets could not be listed: ${unseen}`,
      mayBeLater: false,
    };
  const says = `${name} is the newest backup that can be seen, and a later one may be on ${unseen}`;
  return { says, mayBeLater: true };
}
