import { isDeepStrictEqual } from 'node:util';
import { canonicalJson } from '../model/canonical-json.ts';
import { isMap } from '../model/fields.ts';

/** A difference between two configurations. Its secrets are not masked. */
export interface Difference {
  /** A named list entry is written as `[NAME]`, and any other element of a list as `[=JSON]`. */
  path: readonly string[];
  /** Absent if the field is new. */
  before?: unknown;
  /** Absent if the field was removed. */
  after?: unknown;
}

/** Compares two JSON values. A section, a list or an entry that only one of them has is one difference. */
export function differences(before: unknown, after: unknown, path: readonly string[] = []): Difference[] {
  if (isDeepStrictEqual(before, after)) return [];
  const [old, now] = [partsOf(before), partsOf(after)];
  const found = old === undefined || now === undefined ? [] : between(old, now, path);
  // A list whose parts are the same has another order.
  return found.length > 0
    ? found
    : [{ path, ...(before === undefined ? {} : { before }), ...(after === undefined ? {} : { after }) }];
}

function between(old: Parts, now: Parts, path: readonly string[]): Difference[] {
  const names = new Set([...now.keys(), ...old.keys()]);
  return [...names].flatMap((name) => differences(old.get(name), now.get(name), [...path, name]));
}

/** Splits an added or removed section into its fields. List entries stay whole, and so does a list without names, unless `splitsLists` is set. */
export function inDetail(difference: Difference, splitsLists = false): Difference[] {
  const { path, before, after } = difference;
  const parts = (before === undefined || after === undefined) && !isEntry(path) ? partsOf(before ?? after) : undefined;
  if (parts === undefined || parts.size === 0 || (!splitsLists && [...parts.keys()].some(isElement)))
    return [difference];
  const all = before === undefined ? between(new Map(), parts, path) : between(parts, new Map(), path);
  const fields = all.flatMap((one) => inDetail(one, splitsLists));
  // The empty values of such a section are only defaults, and are hidden. Elsewhere an empty list has a meaning, as in `taints: []`.
  const filled = fields.filter((one) => isEntry(one.path) || !isEmpty(one.before ?? one.after));
  return filled.length > 0 ? filled : fields;
}

export function isEntry(path: readonly string[]): boolean {
  return path.at(-1)?.startsWith('[') === true;
}

/** Whether a part of a path stands for a list element without a name. It contains the element, so it may hold a secret. */
export function isElement(part: string): boolean {
  return part.startsWith('[=');
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

export type Parts = ReadonlyMap<string, unknown>;

/** Returns the fields of a map, or the entries of a list. Returns undefined for a value that is compared as a whole, such as a list that repeats a name. */
export function partsOf(value: unknown): Parts | undefined {
  if (isMap(value)) return new Map(Object.entries(value));
  if (!Array.isArray(value)) return undefined;
  const entries = new Map(value.map(entryOf));
  return entries.size === value.length ? entries : undefined;
}

function entryOf(entry: unknown): [string, unknown] {
  if (!isMap(entry) || typeof entry.name !== 'string') return [`[=${canonicalJson(entry)}]`, entry];
  const { name, ...rest } = entry;
  return [`[${name}]`, isDeepStrictEqual(Object.keys(rest), ['value']) ? rest.value : rest];
}
