import type { Finding } from '../../model/finding.ts';
import type { IntentOf, Plan } from '../../plan/types.ts';
import type { markSaved, SavedBefore } from '../backup/before-restore.ts';
import type { BackupReport, BackupRequest } from '../backup/create.ts';
import type { Rebirth } from '../backup/rebuild-cluster.ts';
import type { RestoreRequest } from '../backup/restore.ts';
import type { Planned, Target } from '../target.ts';

/** The parts of a restore that differ between a cluster of machines and an etcd on Kubernetes. The function `restore` calls them in the right order. */
export interface Restorer {
  /** Returns the backup that was made before the last restore. */
  readonly lastSaved: () => Promise<string>;
  /** Records whether that backup still undoes the last restore. */
  readonly markSaved: (is: Parameters<typeof markSaved>[1]) => Promise<void>;
  /** Verifies the backup, and plans its restore. Changes nothing. */
  readonly plan: (request: RestoreRequest, signal: AbortSignal) => Promise<PlannedBackup | PlannedRebuild>;
  /** The operations that only a cluster of machines needs. Absent for an etcd on Kubernetes: its restore keeps no old data, and needs no `apply` afterwards. */
  readonly machines?: MachinesRestorer;
}

export interface MachinesRestorer {
  /** Makes a plan to put back or to delete the old etcd data that was moved aside during earlier restores. */
  readonly planOldData: (kind: 'put-back' | 'discard-old', signal: AbortSignal) => Promise<PlannedOldData>;
  /** Plans to start or to end temporary etcd processes on copies of the members' data. Rejects if etcd has a quorum. */
  readonly planSurvivors: (intent: IntentOf<'survivors'>, signal: AbortSignal) => Promise<PlannedSurvivors>;
  /** Opens the cluster again, because a restore can change which machines the vault records. */
  readonly reopen: () => Promise<Target>;
}

export type PlannedRun = Pick<Planned, 'report' | 'locked' | 'run'>;

export interface PlannedOldData extends PlannedRun {
  /** Set if etcd already serves the data from before the last restore. Saves that data. */
  readonly saveReturned?: PlannedBackup['saveFirst'];
}

export interface SaveRequest extends Pick<BackupRequest, 'onProgress'> {
  /** Whether this restore undoes an earlier one. */
  undoes: boolean;
  note: (text: string) => void;
}

export interface PlannedBackup extends PlannedRun {
  readonly is: 'restore';
  /** Whether an earlier restore has stopped etcd, and has not finished. */
  readonly isRepeated: boolean;
  /** The time of the backup, in ISO 8601. */
  readonly createdAt: string;
  /** Returns a warning if another way to a quorum loses less than a restore of this kind. */
  readonly betterWay?: (than: 'survivor' | 'backup') => readonly Finding[];
  /** Saves the data that the restore replaces. Resolves to null if no member answers. */
  readonly saveFirst: (request: SaveRequest, signal: AbortSignal) => Promise<SavedBefore | null>;
}

/** No machine has any data of the cluster, so `apply` must bootstrap it again from the backup. */
export interface PlannedRebuild extends Omit<Rebirth, 'plan'> {
  readonly is: 'rebuild';
  readonly plan: Plan;
}

export interface PlannedSurvivors extends PlannedRun {
  /** Saves the data of the member with the most recent Raft log. Call this only while the temporary etcd processes run: see `planSurvivors`. */
  readonly save: (request: Pick<BackupRequest, 'onProgress'>, signal: AbortSignal) => Promise<BackupReport>;
}
