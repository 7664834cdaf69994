import { isMap } from '../../model/fields.ts';
/** Applies a merge patch as RFC 7386 says: null removes a field, and a list is replaced as a whole. */
export function mergePatched(target: unknown, patch: unknown): unknown {
  if (!isMap(patch)) return patch;
  const result: Record<string, unknown> = isMap(target) ? { ...target } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = mergePatched(result[name], value);
  }
  return result;
}

/** Applies the operations `add` and `replace` of a JSON patch (RFC 6902). */
export function jsonPatched(target: unknown, patch: unknown): unknown {
  const root = { document: structuredClone(target) };
  for (const { path, value } of patch as readonly { path: string; value: unknown }[]) {
    const names = ['document', ...path.split('/').slice(1)];
    const parent = names.slice(0, -1).reduce((inner: object, name) => Reflect.get(inner, name), root);
    Reflect.set(parent, names.at(-1) ?? '', value);
  }
  return root.document;
}
