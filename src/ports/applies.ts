import type { Difference } from '../config/differences.ts';

/** A stamp says who ran which command, and when. */
export interface RunStamp {
  /** The run's id. Absent for `rotate vault`, which has no journal. */
  run?: string;
  /** The person and the computer: `dora@laptop`. */
  who: string;
  /** ISO 8601. */
  at: string;
  command: string;
}

/** The state of a git checkout at an apply. */
export interface GitState {
  /** The commit of HEAD. */
  commit: string;
  /** The files that have a changed field. The value is null if `commit` has the applied text, and otherwise the id of that text's blob. */
  files: Readonly<Record<string, string | null>>;
}

/** A run that has changed the configuration. */
export interface LoggedApply extends RunStamp {
  number: number;
  git?: GitState;
  changes: readonly Difference[];
}

/** The configuration that runs have applied, with its latest changes. It may hold secrets. */
export interface Applies {
  /** The fields of the last recorded configuration; absent until a run has recorded one. */
  fields?: unknown;
  /** The oldest entry comes first. */
  log: readonly LoggedApply[];
  lastRun?: RunStamp;
}

export interface AppliesHere extends Applies {
  /** The mark of the newest entry that this directory has applied. No other copy of the vault gets it. */
  appliedHere?: string;
}
