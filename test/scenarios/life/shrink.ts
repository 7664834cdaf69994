import type { Mutation } from '../sim/commands.ts';
import type { SetEvent } from './etcd-set-events.ts';
import { liveSetAgain, type SetLived } from './etcd-set-play.ts';
import type { LifeEvent } from './events.ts';
import { type Lived, liveAgain } from './play.ts';

/** A life that was played, of either kind of cluster. */
interface Played<Event> {
  events: readonly Event[];
  violations: readonly string[];
}

/** Returns the shortest life of machines that was found to break the same invariant in the same way. */
export function shrink(failed: Lived, mutation: Mutation = {}): Promise<Lived> {
  return shortest(failed, (events) => liveAgain(failed, events, mutation), simplerThan);
}

/** Returns the shortest life of an etcd on Kubernetes that was found to break the same invariant in the same way. */
export function shrinkSet(failed: SetLived): Promise<SetLived> {
  const unkilled = (event: SetEvent | undefined): SetEvent[] => {
    if (event === undefined || !('killedAt' in event)) return [];
    const { killedAt: _, ...whole } = event;
    return [whole];
  };
  return shortest(failed, (events) => liveSetAgain(failed, events), unkilled);
}

async function shortest<Event, Life extends Played<Event>>(
  failed: Life & Played<Event>,
  again: (events: readonly Event[]) => Promise<Life>,
  simpler: (event: Event | undefined) => Event[],
  mostTries = 150,
): Promise<Life> {
  const wanted = kindOf(failed);
  let best: Life = failed;
  let tries = 0;
  const fails = async (events: readonly Event[]): Promise<boolean> => {
    tries += 1;
    const lived = await again(events);
    if (kindOf(lived) !== wanted) return false;
    best = lived;
    return true;
  };
  for (
    let size = Math.ceil(best.events.length / 2);
    size >= 1 && tries < mostTries;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  )
    for (let from = 0; from < best.events.length && tries < mostTries;) {
      const { events } = best;
      if (!(await fails([...events.slice(0, from), ...events.slice(from + size)]))) from += size;
    }
  for (let n = 0; n < best.events.length && tries < mostTries; n += 1)
    for (const one of simpler(best.events[n])) {
      const { events } = best;
      if (await fails([...events.slice(0, n), one, ...events.slice(n + 1)])) break;
    }
  return best;
}

/** Returns what a life breaks, without the names and numbers that differ from life to life. */
export function kindOf({ violations: [first = ''] }: Pick<Lived, 'violations'>): string {
  return first.replaceAll(/\b[0-9a-f]{8,}\b|\d+/g, 'N').slice(0, 120);
}

function simplerThan(event: LifeEvent | undefined): LifeEvent[] {
  if (event === undefined || !('cuts' in event)) return [];
  const bare = { ...event, cuts: [], events: [] };
  const variants = [bare, { ...event, events: [] }, { ...event, cuts: [] }];
  return event.cuts.length + event.events.length === 0
    ? []
    : variants.slice(0, event.cuts.length * event.events.length === 0 ? 1 : 3);
}
