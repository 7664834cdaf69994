import type { ErrorCode } from '../model/codes.ts';

/** The vault's record of the last `keelson backup drill`. */
export interface DrillRecord {
  /** When the drill ended, in ISO 8601. */
  at: string;
  /** The backup's file name. */
  backup: string;
  /** How long the drill took. */
  seconds: number;
  /** The number of objects that were read. For an etcd without Kubernetes, the number of keys. */
  objects: number;
  /** The number of parts that the drill could not test. */
  notTested: number;
  /** The sentence that names the unreadable parts; absent if the drill has passed. */
  failure?: string;
}

/** The vault's record of the last rehearsal by `keelson prepare`. */
export interface RehearsalRecord extends Pick<DrillRecord, 'at' | 'failure'> {
  /** The version of Kubernetes that has read the copy. */
  version: string;
}

/** A record of a drill or a rehearsal that exists, but cannot be read. */
export interface UnreadReport {
  code: ErrorCode;
  message: string;
}
