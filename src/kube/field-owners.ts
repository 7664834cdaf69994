import { isMap } from '../model/fields.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { type FieldOwner, type Fields, isApplier, isItem, ownersOf } from '../model/managed-fields.ts';

// Server-side apply removes a field only when no other field manager owns it. So if somebody applied the manifests before keelson did, for example with
// `kubectl apply -k`, removed settings would stay in the object. These functions transfer such fields to keelson. client-go's package csaupgrade solves the
// same problem for the change from client-side to server-side apply.

/**
 * The part of `managedFields` that covers labels and annotations. keelson does not take it over, because kubectl and GitOps tools find their objects by their
 * own labels and annotations.
 */
const METADATA = 'f:metadata';

/** Returns new `managedFields` in which `manager` owns the fields that kubectl or a GitOps tool has applied. Returns null when there are no such fields. */
export function takenOver(object: KubeObject, manager: string): readonly FieldOwner[] | null {
  const owners = ownersOf(object);
  const taken = owners.filter(isApplier).map((owner) => contentOf(owner.fieldsV1));
  if (taken.every((fields) => Object.keys(fields).length === 0)) return null;
  const isOwn = (owner: FieldOwner) => owner.manager === manager && owner.operation === 'Apply';
  const own = owners.find(isOwn) ?? {
    manager,
    operation: 'Apply',
    apiVersion: object.apiVersion,
    fieldsType: 'FieldsV1',
  };
  const others = owners.flatMap((owner) => {
    if (isOwn(owner)) return [];
    if (!isApplier(owner)) return [owner];
    const { [METADATA]: metadata } = owner.fieldsV1 ?? {};
    return metadata === undefined ? [] : [{ ...owner, fieldsV1: { [METADATA]: metadata } }];
  });
  return [{ ...own, fieldsV1: taken.reduce(union, own.fieldsV1 ?? {}) }, ...others];
}

/**
 * Takes an object that keelson has just applied, and removes the fields that only kubectl or a GitOps tool owns. Returns null when there are no such fields.
 */
export function withoutLeftovers(object: KubeObject): KubeObject | null {
  const owners = ownersOf(object);
  const applied = owners.filter(isApplier).map(({ fieldsV1 }) => contentOf(fieldsV1));
  const kept = owners.filter((owner) => !isApplier(owner)).map(({ fieldsV1 = {} }) => fieldsV1);
  const left = difference(applied.reduce(union, {}), kept.reduce(union, {}));
  return Object.keys(left).length === 0 ? null : (without(object, left) as KubeObject);
}

function contentOf(fields: Fields = {}): Fields {
  const { [METADATA]: _metadata, ...content } = fields;
  return content;
}

function union(one: Fields, other: Fields): Fields {
  const made: Record<string, Fields> = { ...one };
  for (const [name, fields] of Object.entries(other)) made[name] = union(made[name] ?? {}, fields);
  return made;
}

function difference(fields: Fields, others: Fields): Fields {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, inner]) => {
      const other = others[name];
      if (other === undefined) return [[name, inner]];
      const rest = difference(inner, other);
      return Object.keys(rest).length === 0 ? [] : [[name, rest]];
    }),
  );
}

/**
 * Returns `value` without `fields`, which are in the format of `managedFields`. In that format, the key `.` stands for a map itself. A map that becomes empty
 * is removed only if `fields` lists the map in this way.
 */
function without(value: unknown, fields: Fields): unknown {
  const names = Object.keys(fields);
  if (names.length === 0) return undefined;
  if (Array.isArray(value)) {
    const items = value.flatMap((item) => {
      const found = names.find((name) => isItem(item, name));
      const left = found === undefined ? item : without(item, fields[found] ?? {});
      return left === undefined ? [] : [left];
    });
    return items.length === 0 ? undefined : items;
  }
  if (!isMap(value)) return value;
  const left = Object.entries(value).flatMap(([name, inner]) => {
    const taken = fields[`f:${name}`];
    const rest = taken === undefined ? inner : without(inner, taken);
    return rest === undefined ? [] : [[name, rest] as const];
  });
  return left.length === 0 && '.' in fields ? undefined : Object.fromEntries(left);
}

/** Returns the merge patch that changes `from` into `to`. */
export function patchBetween(from: unknown, to: unknown): unknown {
  if (!isMap(from) || !isMap(to)) return to;
  const names = new Set([...Object.keys(from), ...Object.keys(to)]);
  return Object.fromEntries(
    [...names]
      .filter((name) => JSON.stringify(from[name]) !== JSON.stringify(to[name]))
      .map((name) => [name, name in to ? patchBetween(from[name], to[name]) : null]),
  );
}
