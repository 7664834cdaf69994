import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { APPLIED, vanishes } from '../../desired/network.ts';
import { keyOf, refOf } from '../../facts/kube-refs.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { World } from '../../ports/world.ts';
import { applyManifests } from './apply-manifests.ts';

/** How long to wait until the API server serves the kinds that manifests define. */
const ESTABLISH_MS = 30_000;

/** Returns the manifests that the cluster does not have in this version. A Job that has deleted itself counts as applied if the last manifest is. */
export function unapplied(
  manifests: readonly KubeManifest[],
  applied: ReadonlyMap<string, string> | undefined,
): readonly KubeManifest[] {
  const all = manifests.filter(({ object }) => applied?.get(keyOf(object)) !== object.metadata.annotations?.[APPLIED]);
  const last = manifests.at(-1);
  if (last !== undefined && all.includes(last)) return all;
  return all.filter(({ object }) => !vanishes(object) || applied?.has(keyOf(object)) === true);
}

export function titleOf({ kind, metadata }: KubeObject): string {
  return `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`;
}

/** Whether the object keeps pods running. */
export function isWorkload({ apiVersion, kind }: KubeObject): boolean {
  return apiVersion === 'apps/v1' && ['DaemonSet', 'Deployment', 'ReplicaSet', 'StatefulSet'].includes(kind);
}

/** Applies manifests, and takes their fields over from other managers. Rejects with `kube.refused`. */
export async function mustApply(world: World, call: KubeCall, manifests: readonly KubeManifest[]): Promise<void> {
  const options = { clock: world.clock, establishMs: ESTABLISH_MS, force: true };
  const applied = await applyManifests(world.kube, call, manifests, options);
  if (applied.is === 'ok') return;
  const { where, object } = applied.manifest;
  const why = applied.is === 'late' ? `serve it: ${applied.state}` : `take it: ${applied.answer.message}`;
  const message = `${where}: ${titleOf(object)}: the API server of ${call.on} does not ${why}`;
  const isWrong = applied.is === 'not-applied' && (applied.answer.is !== 'refused' || applied.answer.status < 429);
  const advice = isWrong && where.includes(':') ? { action: `Correct ${where}, and run keelson apply again.` } : {};
  throw new KeelsonError('kube.refused', message, { host: call.on, ...advice });
}

/** Deletes objects in their order, unless they were created again meanwhile. Rejects with `kube.refused`. */
export async function mustRemove(world: World, call: KubeCall, objects: readonly KubeObject[]): Promise<void> {
  for (const object of objects) {
    const { uid } = object.metadata;
    const removed = await world.kube.remove(call, refOf(object), uid === undefined ? {} : { uid });
    if (removed.is !== 'ok' && removed.is !== 'absent')
      throw new KeelsonError('kube.refused', `${keyOf(object)} is not removed: ${removed.message}`, { host: call.on });
  }
}
