import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeRemoval } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { keyOf } from '../state/set.ts';

type Writer = Pick<StepContext, 'kube' | 'signal'>;

/** Creates or updates an object by server-side apply. With `whole`, also removes fields that kubectl or a GitOps tool applied and that `object` lacks. */
export async function applyObject(
  { kube, signal }: Writer,
  on: HostId,
  object: KubeObject,
  { whole = false }: { whole?: boolean } = {},
): Promise<void> {
  const answer = await kube.apply({ on, signal }, object, { force: true, whole });
  if (answer.is !== 'ok') throw new KeelsonError('kube.refused', `${keyOf(object)} was not applied: ${answer.message}`);
}

/** Removes an object, if it exists. */
export async function removeObject(
  { kube, signal }: Writer,
  on: HostId,
  object: KubeObject,
  options: KubeRemoval = {},
): Promise<void> {
  const { apiVersion, kind, metadata } = object;
  const { name, namespace = 'default' } = metadata;
  const answer = await kube.remove({ on, signal }, { apiVersion, kind, name, namespace }, options);
  if (answer.is !== 'ok' && answer.is !== 'absent')
    throw new KeelsonError('kube.refused', `${keyOf(object)} was not removed: ${answer.message}`);
}
