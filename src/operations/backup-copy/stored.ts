import { isMap } from '../../model/fields.ts';
import { at } from '../../render/fields.ts';

type Fields = Record<string, unknown>;

/** An object of any kind, as the API server returns it. */
export interface Stored extends Fields {
  apiVersion: string;
  kind: string;
  metadata: Fields & { name: string; ownerReferences?: { kind: string; controller?: boolean }[] };
}

/** Returns the map at this path, or an empty one that belongs to nothing. */
export function mapAt(value: unknown, ...path: readonly string[]): Fields {
  const found = at(value, path);
  return isMap(found) ? found : {};
}

export function itemsOf(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map((item) => mapAt(item)) : [];
}

export function drop(fields: Fields, ...keys: readonly string[]): void {
  for (const key of keys) delete fields[key];
}

/** Returns `Service` or `Job.batch`. The group matters, because custom resources may have the same kinds as Kubernetes. */
export function typeOf({ apiVersion, kind }: Stored): string {
  return apiVersion === 'v1' ? kind : `${kind}.${apiVersion.split('/')[0]}`;
}

/** These annotations record what kubectl and controllers did with the old object. */
const HISTORY = [
  'kubectl.kubernetes.io/last-applied-configuration',
  'deployment.kubernetes.io/revision',
  'deprecated.daemonset.template.generation',
  'kubernetes.io/service-account.uid',
  'pv.kubernetes.io/bind-completed',
  'pv.kubernetes.io/bound-by-controller',
  'volume.kubernetes.io/selected-node',
  'volume.kubernetes.io/storage-provisioner',
  'volume.beta.kubernetes.io/storage-provisioner',
];

/** Returns a copy without status and server fields. Owner references go too: the garbage collector would delete an object whose owner has a new uid. */
export function bare(object: Stored): Stored {
  const { apiVersion, kind, metadata, status: _status, ...rest } = structuredClone(object);
  const { name, namespace, labels, annotations } = metadata;
  drop(mapAt(annotations), ...HISTORY);
  const maps = Object.entries({ labels, annotations }).filter(([, map]) => Object.keys(mapAt(map)).length > 0);
  const kept = { name, ...(namespace === undefined ? {} : { namespace }), ...Object.fromEntries(maps) };
  return { apiVersion, kind, metadata: kept, ...rest };
}
