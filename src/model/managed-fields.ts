import { isMap } from './fields.ts';
import type { KubeObject } from './kube-object.ts';

/** The name under which the API server records the fields that keelson sets. */
export const FIELD_MANAGER = 'keelson';

/** The fields of an object in the API's format: `f:NAME`, `k:KEYS` for an item of a list, and `.` for the object or item itself. */
export interface Fields {
  readonly [name: string]: Fields;
}

/** An entry of `metadata.managedFields`. */
export interface FieldOwner {
  manager: string;
  operation: string;
  apiVersion?: string;
  fieldsType?: string;
  fieldsV1?: Fields;
  subresource?: string;
  time?: string;
}

/** The field managers of the tools with which users apply whole manifests. `kubectl edit` and controllers are not among them. */
const APPLIERS: ReadonlySet<string> = new Set([
  'kubectl-client-side-apply',
  'kubectl-create',
  'kubectl-replace',
  'kubectl',
  'before-first-apply',
  'argocd-controller',
  'argocd-application-controller',
  'kustomize-controller',
]);

export function ownersOf({ metadata }: KubeObject): readonly FieldOwner[] {
  return (metadata.managedFields ?? []) as readonly FieldOwner[];
}

export function isApplier({ manager, subresource = '' }: FieldOwner): boolean {
  return APPLIERS.has(manager) && subresource === '';
}

/** Whether the managedFields key `name` refers to this list item. `k:` is followed by the item's key fields, and `v:` by its value. */
export function isItem(item: unknown, name: string): boolean {
  const wanted: unknown = /^[kv]:/.test(name) ? JSON.parse(name.slice(2)) : undefined;
  if (name.startsWith('v:')) return item === wanted;
  return isMap(wanted) && isMap(item) && Object.entries(wanted).every(([key, value]) => item[key] === value);
}

/** Whether `value` sets at least one of `fields`. */
export function setsAny(value: unknown, fields: Fields): boolean {
  return Object.entries(fields).some(([name, inner]) => {
    const field = isMap(value) && name.startsWith('f:') ? value[name.slice(2)] : undefined;
    const part: unknown = Array.isArray(value) ? value.find((item) => isItem(item, name)) : field;
    return part !== undefined && (Object.keys(inner).length === 0 || setsAny(part, inner));
  });
}
