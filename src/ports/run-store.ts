import type { Digest, RunId } from '../model/ids.ts';

/** Appends to one run's journal. */
export interface JournalWriter<Event> {
  /** Resolves when the event is on the disk. Only then may the action that the event announces start. Events are written in the order of the calls. */
  readonly append: (event: Event) => Promise<void>;
  readonly close: () => Promise<void>;
}

export interface RunRecord<Event> {
  run: RunId;
  events: readonly Event[];
  /** Whether the last line is incomplete, because the process died while it wrote the line. */
  torn: boolean;
  /** The numbers of all other unreadable lines. */
  damagedLines: readonly number[];
}

/** Stores journals and saved plans. They are a record for people, and keelson never bases a decision on them. */
export interface RunStore<Event, Plan> {
  /** Starts a journal. Rejects with `vault.conflict` when the run has one already. */
  readonly open: (run: RunId) => Promise<JournalWriter<Event>>;
  /** Newest first. */
  readonly list: () => Promise<readonly RunId[]>;
  /** Rejects with `vault.run-unknown` when the run has no journal. */
  readonly read: (run: RunId) => Promise<RunRecord<Event>>;
  readonly savePlan: (digest: Digest, plan: Plan) => Promise<void>;
  readonly readPlan: (digest: Digest) => Promise<Plan | null>;
  /** Searches the plans that earlier versions have stored without masking secrets. Returns the paths of those that match, or that cannot be read. */
  readonly findUnmasked?: (matches: (plan: Plan) => boolean) => Promise<readonly string[]>;
}
