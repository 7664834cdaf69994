import { isDeepStrictEqual } from 'node:util';
import { type Difference, differences, inDetail, isEntry, type Parts, partsOf } from '../../config/differences.ts';
import { isMap } from '../../model/fields.ts';
import type { LoggedApply } from '../../ports/applies.ts';
import type { ClusterFields } from './fields.ts';

/** A field that has a former value. `before` is its value in the cluster, and `after` its value in this cluster.yaml. */
export interface Lacking extends Difference {
  /** The entry that gave the field its value in the cluster. */
  by: LoggedApply;
  /** The entry that last gave the field its former value; absent if the log does not reach back to it. */
  former?: LoggedApply;
}

interface Logged extends Difference {
  entry: LoggedApply;
}

/** Returns the fields of `here` that have a value from before a logged change, the newest change first. Any other value is a new edit. */
export function lackingIn(here: ClusterFields, recorded: ClusterFields, log: readonly LoggedApply[]): Lacking[] {
  const edits = differences(recorded, here).flatMap((one) => inDetail(one, true));
  if (edits.length === 0) return [];
  const logged = Map.groupBy(
    log.flatMap((entry) => entry.changes.map((change): Logged => ({ ...change, entry }))),
    ({ path }) => JSON.stringify(path),
  );
  const valueAt = valueReader();
  const found = edits.flatMap((edit): Lacking[] => {
    const { path, after: value } = edit;
    const history = path
      .flatMap((_, n) => logged.get(JSON.stringify(path.slice(0, n + 1))) ?? [])
      .map(({ entry, before, after, path: above }) => {
        // The fields of an entry have no value while the entry does not exist.
        const within = (whole: unknown) => valueAt(whole, above, path);
        return { entry, before: within(before), after: within(after) };
      })
      .filter(({ before, after }) => !isDeepStrictEqual(before, after))
      .toSorted((a, b) => a.entry.number - b.entry.number);
    const isSame = (other: unknown) =>
      isDeepStrictEqual(other, value) || (isEntry(path) && isMap(other) && isMap(value));
    const by = history.at(-1)?.entry;
    if (by === undefined || !history.some(({ before }) => isSame(before))) return [];
    const former = history.findLast(({ after }) => isSame(after))?.entry;
    return [{ ...edit, by, ...(former && { former }) }];
  });
  return found.toSorted((a, b) => b.by.number - a.by.number);
}

const NO_VALUE = Symbol('no value');

/** Returns a function that finds the value at `path` in `whole`, which is the value at `above`. It splits each list only once. */
function valueReader(): (whole: unknown, above: readonly string[], path: readonly string[]) => unknown {
  const known = new Map<unknown, Parts | undefined>();
  return (whole, above, path) => {
    let value = whole;
    for (let n = above.length; n < path.length; n++) {
      if (value === undefined && isEntry(path.slice(0, n))) return NO_VALUE;
      if (value === undefined) continue;
      if (!known.has(value)) known.set(value, partsOf(value));
      const parts = known.get(value);
      if (parts === undefined) return NO_VALUE;
      value = parts.get(path[n] ?? '');
    }
    return value;
  };
}

/** Returns the text by which a vault directory remembers an entry. The number alone would also fit a log that has begun anew. */
export function markOf({ number, at }: LoggedApply): string {
  return `${number} ${at}`;
}
