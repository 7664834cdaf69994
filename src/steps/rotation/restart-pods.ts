import pLimit from 'p-limit';
import { refOf } from '../../facts/kube-refs.ts';
import { RESTARTED_FOR } from '../../facts/kube-trust.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { WorkloadShape } from '../../model/kube-shapes.ts';
import type { KubeCall, KubeRef } from '../../ports/kube-api.ts';
import { listFacts } from '../../ports/kube-list.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { ROLLED_MS, rollsOut } from '../lib/rollout.ts';
import { waitUntil } from '../lib/wait.ts';

/** Restarts the pods of a DaemonSet or a Deployment as `kubectl rollout restart` does, waits for them, and records `mark` in the workload. */
export async function restartPods(ctx: StepContext, call: KubeCall, ref: KubeRef, mark: string): Promise<void> {
  const annotations = { [RESTARTED_FOR]: mark };
  const name = `${ref.kind} ${ref.namespace}/${ref.name}`;
  await mustPatch(ctx, call, ref, { spec: { template: { metadata: { annotations } } } });
  if (!(await rollsOut(ctx, call, ref)))
    throw new KeelsonError('kube.component-down', `the pods of ${name} do not all run again after their restart`, {
      action: 'Run keelson status, which says why they do not run. Then run the same command again.',
    });
  await mustPatch(ctx, call, ref, { metadata: { annotations } });
}

/**
 * Restarts a DaemonSet by deleting all its pods. A rolling update could stall, because a restore can bring back a Node whose machine no longer exists.
 *
 * No pod is deleted while an admission webhook for the new pods does not answer. The webhook may need the running pods for its own network or Service.
 */
export async function deletePods(ctx: StepContext, call: KubeCall, ref: KubeRef): Promise<void> {
  const [{ kube }, { namespace = '', name }] = [ctx, ref];
  const wait = { withinMs: ROLLED_MS, everyMs: 2000, mayStop: true, tells: true };
  const silent = await waitUntil(ctx, wait, () => silentWebhook(ctx, call, ref));
  if (silent !== null) return ctx.note(`the pods were not restarted: ${silent}`, 'important');
  const owned = await listFacts(kube, call, { apiVersion: 'v1', kind: 'Pod' }, { namespace }, (pod) =>
    pod.metadata.ownerReferences?.some((owner) => owner.kind === 'DaemonSet' && owner.name === name)
      ? [refOf(pod)]
      : [],
  );
  const answers = owned.is === 'ok' ? await pLimit(8).map(owned.objects, (pod) => kube.remove(call, pod)) : [owned];
  if (answers.some(({ is }) => is !== 'ok' && is !== 'absent'))
    throw new KeelsonError(
      'kube.refused',
      `the API server refused to delete the pods of DaemonSet ${namespace}/${name}`,
      {
        host: call.on,
        action: `To see why, run kubectl delete pod NAME -n ${namespace} --dry-run=server for one of these pods. Lift what refuses the deletion, then run the same command again.`,
      },
    );
}

/** Creates a pod of the workload in a dry run. Returns the webhook that does not answer; null if all webhooks answer. */
async function silentWebhook({ kube }: StepContext, call: KubeCall, ref: KubeRef): Promise<string | null> {
  const got = await kube.get(call, ref);
  const template = got.is === 'ok' ? (got.object as KubeObject & WorkloadShape).spec?.template : undefined;
  if (template === undefined) return null;
  const { namespace = '', name } = ref;
  const metadata = { ...template.metadata, namespace, name: `${name}-trial` };
  const tried = await kube.create(call, { ...template, apiVersion: 'v1', kind: 'Pod', metadata }, { dryRun: true });
  const hook = tried.is === 'refused' ? /failed calling webhook "([^"]+)"/.exec(tried.message)?.[1] : undefined;
  return hook === undefined
    ? null
    : `the webhook ${hook} must admit new pods of ${ref.kind} ${namespace}/${name}, and does not answer`;
}

/** Sends a merge patch that has to succeed. An object that no longer exists is no error. */
export async function mustPatch(
  { kube }: StepContext,
  call: KubeCall,
  ref: KubeRef,
  patch: Readonly<Record<string, unknown>>,
): Promise<void> {
  const patched = await kube.mergePatch(call, ref, patch);
  if (patched.is === 'ok' || patched.is === 'absent') return;
  const message = `the API server refused to change ${ref.kind} ${ref.namespace}/${ref.name}: ${patched.message}`;
  throw new KeelsonError('kube.refused', message, { host: call.on });
}
