import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeApplied, KubeCall, KubePatched, KubeRef } from '../ports/kube-api.ts';
import { patchBetween, takenOver, withoutLeftovers } from './field-owners.ts';

type Patch = (ref: KubeRef, patch: Readonly<Record<string, unknown>>) => Promise<KubePatched>;

interface Ports {
  get: KubeApi['get'];
  patch: Patch;
  manager: string;
}

function refOf({ apiVersion, kind, metadata: { name, namespace } }: KubeObject): KubeRef {
  return { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }) };
}

/** Takes ownership of the fields that kubectl or a GitOps tool has applied, then applies the object. The server then removes the fields that `object` lacks. */
export async function applyWhole(
  { get, patch, manager }: Ports,
  call: KubeCall,
  object: KubeObject,
  apply: (object: KubeObject) => Promise<KubeApplied>,
): Promise<KubeApplied> {
  const live = await get(call, refOf(object));
  const managedFields = live.is === 'ok' ? takenOver(live.object, manager) : null;
  if (live.is !== 'ok' || managedFields === null) return apply(object);
  const { resourceVersion } = live.object.metadata;
  const { resourceVersion: seen } = object.metadata;
  // If the caller's resourceVersion is outdated, no field ownership is taken over. The plain apply then lets the server report the conflict.
  if (seen !== undefined && seen !== resourceVersion) return apply(object);
  const taken = await patch(refOf(object), { metadata: { resourceVersion, managedFields } });
  if (taken.is === 'absent') return apply(object);
  if (taken.is !== 'ok') return taken;
  const next = seen === undefined ? {} : { resourceVersion: taken.object.metadata.resourceVersion ?? seen };
  return apply({ ...object, metadata: { ...object.metadata, ...next } });
}

/**
 * Predicts the result of `applyWhole`, without changing anything. `made` is the result of a dry-run apply.
 *
 * `applyWhole` removes leftover fields of kubectl or a GitOps tool, and the API server may fill in defaults for them. This function sends a patch only to learn
 * these defaults, so `patch` must be a dry run.
 */
export async function previewWhole(
  { get, patch }: Omit<Ports, 'manager'>,
  call: KubeCall,
  object: KubeObject,
  made: KubeApplied,
): Promise<KubeApplied> {
  const wanted = made.is === 'ok' && !made.made ? withoutLeftovers(made.object) : null;
  if (made.is !== 'ok' || wanted === null) return made;
  const live = await get(call, refOf(object));
  if (live.is !== 'ok') return made;
  const change = patchBetween(settingsOf(live.object), settingsOf(wanted)) as Readonly<Record<string, unknown>>;
  const patched = await patch(refOf(object), change);
  return patched.is === 'ok' ? { ...made, object: patched.object } : made;
}

function settingsOf({ status: _status, metadata, ...object }: KubeObject): Readonly<Record<string, unknown>> {
  const { labels = {}, annotations = {} } = metadata;
  return { ...object, metadata: { labels, annotations } };
}
