import type { RunEvent } from '../../model/events.ts';
import type { HostId, RunId } from '../../model/ids.ts';
import type { WriteBinding } from '../../ports/machine.ts';
import type { Stop } from './etcd.ts';
import type { Violate } from './invariant.ts';
import type { SimMachine } from './machine.ts';

/** The maximum age of a health check that still counts as made just before a write. */
const JUST_BEFORE_MS = 15_000;

export interface WriteWatchOptions {
  journals: ReadonlyMap<RunId, readonly RunEvent[]>;
  machines: ReadonlyMap<HostId, SimMachine>;
  /** Whether a machine counts for the lock's majority. */
  counts: (id: HostId) => boolean;
  violate: Violate;
}

/** A summary of the events that have been read from a run's journal so far. */
interface ReadJournal {
  /** The number of events that have been read. */
  read: number;
  readonly started: Set<string>;
  readonly underWay: Set<string>;
  fence: number;
}

/** Checks the invariants that apply to single events: a write arrives, or an etcd member is stopped. */
export class WriteWatch {
  readonly #options: WriteWatchOptions;
  /** The runs that have written with each fencing number. */
  readonly #writers = new Map<number, Set<string>>();
  readonly #read = new Map<RunId | null, ReadJournal>();
  readonly #highestFence = new Map<HostId, number>();

  constructor(options: WriteWatchOptions) {
    this.#options = options;
  }

  /** Copies the highest fencing number of each machine from another simulation, because a number must never be used twice. */
  adopt(other: WriteWatch): void {
    for (const [host, fence] of other.#highestFence) this.#highestFence.set(host, fence);
  }

  /** Forgets the fencing history when a machine is lost. After the loss of a majority of the machines, old fencing numbers may be used again. */
  gone(id: HostId): void {
    this.#highestFence.delete(id);
    this.#writers.clear();
  }

  /** Checks a write that has passed the machine's fencing check. */
  received(id: HostId, { run, step, fence }: WriteBinding, what: string): void {
    const { journals, violate } = this.#options;
    const { started } = this.#readOn(run, journals.get(run) ?? []);
    // A run stores the vault before its first step.
    if (!started.has(step) && what !== 'vault-store')
      violate('journal-first', `${id} received ${what} of a step that the journal has not begun`);
    const writers = this.#writers.get(fence) ?? new Set();
    this.#writers.set(fence, writers.add(run));
    if (writers.size > 1) violate('one-writer', `runs ${[...writers].join(' and ')} both wrote under number ${fence}`);
    const highest = this.#highestFence.get(id) ?? 0;
    if (fence < highest)
      violate('one-writer', `${id} received ${what} under number ${fence} after one under ${highest}`);
    this.#highestFence.set(id, Math.max(highest, fence));
  }

  /**
   * Checks a write that is not fenced, because it goes to an API server, etcd or the vault. Such a write does not name its step, so it is enough that any step
   * is in progress.
   */
  wroteElsewhere(run: RunId | null, what: string): void {
    const { journals, machines, counts, violate } = this.#options;
    const { underWay, fence: number } = this.#readOn(run, run === null ? [] : (journals.get(run) ?? []));
    if (underWay.size === 0) violate('journal-first', `${what} while the journal has no step under way`);
    const all = [...machines.values()];
    const taken = all.filter(({ id, fence }) => fence > number && counts(id));
    if (taken.length > 0 && taken.length > all.filter(({ id }) => counts(id)).length / 2)
      violate('one-writer', `${what} by run ${run}, which has lost its lock`);
  }

  /** Reads the events that were added to a run's journal since the last call, and returns the updated summary. */
  #readOn(run: RunId | null, events: readonly RunEvent[]): ReadJournal {
    const known = this.#read.get(run) ?? {
      read: 0,
      started: new Set<string>(),
      underWay: new Set<string>(),
      fence: Number.POSITIVE_INFINITY,
    };
    this.#read.set(run, known);
    for (const event of events.slice(known.read)) {
      if (event.type === 'run.started') known.fence = event.fence;
      if (event.type === 'step.started') {
        known.started.add(event.step);
        known.underWay.add(event.step);
      }
      // A step with an unknown outcome still counts as in progress, because it may write later, for example to delete its join token.
      if (event.type === 'step.finished' && event.outcome !== 'unknown') known.underWay.delete(event.step);
    }
    known.read = events.length;
    return known;
  }

  /**
   * Checks that the other members keep a quorum when keelson stops a voter. A member that failed just after the run's last health check still counts as
   * healthy.
   */
  stopped({ machine, by, wasServing, others, need }: Stop): void {
    // A one-member cluster is exempt: it cannot keep a quorum during a restart, and the plan has announced that restart.
    if (!wasServing || need === 1) return;
    const justBefore = by.issuedAt - JUST_BEFORE_MS;
    const stay = others.filter(
      ({ host, serves, ours }) =>
        serves || (!ours && (by.sawServing.get(host) ?? Number.NEGATIVE_INFINITY) >= justBefore),
    ).length;
    if (stay < need)
      this.#options.violate(
        'quorum-kept',
        `run ${by.run} takes ${machine.id} down while ${stay} of the other members serve and ${need} must`,
      );
  }
}
