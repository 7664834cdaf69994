import { isMap as isYamlMap, parse, parseDocument } from 'yaml';
import { parseGoDuration } from '../config/fields/duration.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { memoize } from '../model/memoize.ts';
import { yaml11 } from '../model/yaml-words.ts';

/** The keys of nested maps that lead to a value: `['evictionHard', 'memory.available']`. A list is one value. */
export type FieldPath = readonly string[];

export interface FieldDifference {
  path: FieldPath;
  /** The wanted value; undefined removes the field. */
  wanted: unknown;
}

/**
 * Returns the changes that the YAML configuration `text` needs to have the `wanted` fields. `former` has the fields that were wanted earlier.
 * - A field that is neither in `wanted` nor in `former` is ignored, because another program has set it.
 * - A field that is only in `former` is removed, or gets its value from `defaults`.
 * - A wanted field that `text` lacks is not added if `isLeftOut` returns true for it. The program that writes the file omits some fields: unknown ones, and
 *   those whose value means the same as a missing field.
 */
export function fieldDifferences(
  text: string,
  wanted: Fields,
  former: Fields,
  isLeftOut: (path: FieldPath, value: unknown) => boolean,
  defaults: Fields = {},
): FieldDifference[] {
  const there = parsedFields(text);
  if (there === null) return [];
  const set = leavesOf(wanted).filter((path) => {
    const [is, value] = [at(there, path), at(wanted, path)];
    return is === undefined ? !isLeftOut(path, value) : !sameValue(is, value);
  });
  const gone = leavesOf(former).filter((path) => at(wanted, path) === undefined);
  const back = gone.filter((path) => at(there, path) !== undefined && !sameValue(at(there, path), at(defaults, path)));
  return [
    ...set.map((path) => ({ path, wanted: at(wanted, path) })),
    ...back.map((path) => ({ path, wanted: at(defaults, path) })),
  ];
}

/** Returns the text with these fields changed. Everything else stays unchanged. */
export function withFields(text: string, differences: readonly FieldDifference[]): string {
  if (differences.length === 0) return text;
  const document = parseDocument(text, yaml11.change);
  for (const { path, wanted } of differences) {
    if (wanted !== undefined) {
      // An empty map is written as `{}`. It is switched to block style, so that new fields get their own lines.
      for (let n = 1; n < path.length; n += 1) {
        const map = document.getIn(path.slice(0, n));
        if (isYamlMap(map) && map.items.length === 0) map.flow = false;
      }
      document.setIn(path, document.createNode(wanted));
      continue;
    }
    document.deleteIn(path);
    // Maps that have become empty are removed, because an empty map may have another meaning than a missing one.
    for (let parent = path.slice(0, -1); parent.length > 0; parent = parent.slice(0, -1)) {
      const map = document.getIn(parent);
      if (!isYamlMap(map) || map.items.length > 0) break;
      document.deleteIn(parent);
    }
  }
  return document.toString({ lineWidth: 0, indentSeq: false });
}

/** Returns the paths of all leaf values. An empty map counts as a leaf. */
export function leavesOf(fields: Fields, path: FieldPath = []): FieldPath[] {
  return Object.entries(fields).flatMap(([name, value]) =>
    isMap(value) && Object.keys(value).length > 0 ? leavesOf(value, [...path, name]) : [[...path, name]],
  );
}

/** Returns the value at a path; undefined when it does not exist. */
export function at(fields: unknown, path: FieldPath): unknown {
  let found = fields;
  for (const name of path) found = isMap(found) && Object.hasOwn(found, name) ? found[name] : undefined;
  return found;
}

/**
 * Whether two values have the same meaning. Durations are compared by their length, because Go writes `5m` as `5m0s`. A missing field equals false and the
 * empty string.
 */
export function sameValue(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, n) => sameValue(item, b[n]));
  if (isMap(a) && isMap(b)) return [...new Set([...Object.keys(a), ...Object.keys(b)])].every((n) => sameIn(a, b, n));
  if (typeof a === 'string' && typeof b === 'string' && a !== b) {
    const [one, other] = [parseGoDuration(a), parseGoDuration(b)];
    return one !== null && one === other;
  }
  return a === b;
}

function sameIn(a: Fields, b: Fields, name: string): boolean {
  return (saysNothing(a[name]) && saysNothing(b[name])) || sameValue(a[name], b[name]);
}

function saysNothing(value: unknown): boolean {
  return value === undefined || value === false || value === '';
}

/** Parses a text that contains a single map. null for any other text. */
export const parsedFields = memoize((text): Fields | null => {
  try {
    const value: unknown = parse(text, yaml11.read);
    return isMap(value) ? value : null;
  } catch {
    return null;
  }
});

/** Returns the field's value if it is a text that is not empty. */
export function textAt(fields: unknown, path: FieldPath): string | undefined {
  const value = at(fields, path);
  return typeof value === 'string' && value !== '' ? value : undefined;
}
