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

/** The lists of a Pod that a strategic merge patch merges, and the field that identifies an item. */
const MERGE_KEYS: Readonly<Record<string, string>> = {
  containers: 'name',
  initContainers: 'name',
  env: 'name',
  volumes: 'name',
  volumeMounts: 'mountPath',
  ports: 'containerPort',
  hostAliases: 'ip',
};

/** Applies a strategic merge patch to a Pod. As in Kubernetes, the new items of a list come first. */
export function strategicallyPatched(target: unknown, patch: unknown, field = ''): unknown {
  const key = MERGE_KEYS[field];
  if (key !== undefined && Array.isArray(target) && Array.isArray(patch)) {
    const added = patch.filter((item) => !target.some((old) => old[key] === item[key]));
    return [...added, ...target]
      .map((old) => strategicallyPatched(old, patch.find((item) => item[key] === old[key]) ?? {}))
      .filter((item) => !isMap(item) || item.$patch !== 'delete');
  }
  if (!isMap(patch)) return patch;
  const result: Record<string, unknown> = isMap(target) ? { ...target } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = strategicallyPatched(result[name], value, name);
  }
  return result;
}
