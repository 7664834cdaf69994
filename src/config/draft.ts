import type * as z from 'zod';
import type { ClusterFile } from './schema.ts';
import type { Path } from './yaml/path.ts';

/** The same type, with every field optional. */
export type Draft<T> = T extends readonly (infer E)[]
  ? readonly (Draft<E> | undefined)[]
  : T extends object
    ? { readonly [K in keyof T]?: Draft<T[K]> | undefined }
    : T | undefined;

/**
 * cluster.yaml without its invalid fields, and without defaults. The cross-field rules check the remaining fields, so that all problems are reported at once.
 */
export type ConfigDraft = Draft<z.input<typeof ClusterFile>>;

/** Returns a field's value, or `missing` when the file does not have the field. Returns undefined when the field has an invalid value. */
export function valueOr<T extends object, K extends keyof T, D>(section: T | undefined, key: K, missing: D): T[K] | D {
  return section !== undefined && key in section ? section[key] : missing;
}

export function draftOf<D extends object = ConfigDraft>(value: unknown, wrong: readonly Path[]): D {
  // `wrong` lists the paths of all values that the schema refuses. The remaining values have the right type.
  if (wrong.some((path) => path.length === 0)) return {} as D;
  const copy = structuredClone(value);
  for (const path of wrong) remove(copy, path);
  return copy as D;
}

function remove(root: unknown, path: Path): void {
  let parent = root;
  for (const part of path.slice(0, -1)) parent = child(parent, part);
  const last = path.at(-1);
  // An invalid list item is replaced with undefined, not removed. So the list keeps its length, and the other items keep their indexes.
  if (isObject(parent) && last !== undefined) parent[last] = undefined;
}

function child(parent: unknown, part: string | number): unknown {
  return isObject(parent) && Object.hasOwn(parent, part) ? parent[part] : undefined;
}

function isObject(value: unknown): value is Record<string | number, unknown> {
  return typeof value === 'object' && value !== null;
}
