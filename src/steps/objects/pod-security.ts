import { newEditors, withBaseline } from '../../facts/kube-changes.ts';
import { keyOf, refOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApplied, KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { POD_SECURITY } from '../../render/rights.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { hasAdmissionFile } from '../../state/control-plane/admission-file.ts';
import { listed } from '../../state/nodes/leaving-pods.ts';
import type { Change } from '../lib/types.ts';
import { changeFactOf } from './manifest-plan.ts';

// A privileged pod on a control plane can read the CA's key. So nobody becomes an editor of a namespace that admits such pods, unless cluster.yaml says `privileged`.

const levelOf = (object: KubeObject | undefined): string | undefined => object?.metadata.labels?.[POD_SECURITY];

const liveOf = (view: View, object: KubeObject): KubeObject | undefined =>
  liveCluster(view)?.rights.get(keyOf(object))?.object;

/** Returns the new editors and admins of a Namespace whose level cluster.yaml leaves open. */
function undecidedFor(view: View, object: KubeObject): readonly string[] {
  if (object.kind !== 'Namespace' || levelOf(object) !== undefined) return [];
  return newEditors(view.desired.rights, liveCluster(view)?.rights, object.metadata.name);
}

/** Whether the object is a Namespace that gets new editors or admins, and has no Pod Security level. */
export function getsBaseline(view: View, object: KubeObject): boolean {
  return undecidedFor(view, object).length > 0 && levelOf(liveOf(view, object)) === undefined;
}

/** Returns the refusal if the editors of this Namespace could become root, and `baseline` is not keelson's to set; otherwise null. */
export function rootRefusal(view: View, object: KubeObject): Finding | null {
  if (object.kind !== 'Namespace' || levelOf(object) !== undefined || liveCluster(view) === null) return null;
  const { name } = object.metadata;
  const [live, dryRun] = [liveOf(view, object), changeFactOf(view, object)?.dryRun];
  const all = newEditors(view.desired.rights, undefined, name);
  const isConfined = levelOf(live) !== undefined && levelOf(live) !== 'privileged';
  if (all.length > 0 && isConfined && dryRun?.is === 'ok' && levelOf(dryRun.object) === undefined)
    return refusal(name, all, `it would lose the level ${levelOf(live)}`);
  const editors = undecidedFor(view, object);
  if (editors.length === 0 || live === undefined || isConfined) return null;
  const why = obstacleTo(view, live, dryRun);
  return why === null ? null : refusal(name, editors, why);
}

/** Says why an existing namespace cannot simply get `baseline`; null if it can. */
function obstacleTo({ desired }: View, live: KubeObject, dryRun: KubeApplied | undefined): string | null {
  if (levelOf(live) !== undefined) return 'its level is privileged';
  if (hasAdmissionFile(desired.config))
    return 'a label would override your admission configuration, which keelson does not read';
  if (dryRun === undefined) return null;
  if (dryRun.is !== 'ok') return `the dry run of baseline fails: ${dryRun.message}`;
  // The API server checks the existing pods against a new level. Its warnings name the pods that violate it, or say that it could not check them all.
  const { warnings = [] } = dryRun;
  return warnings.some((text) => text.includes('PodSecurity')) ? warnings.join('; ') : null;
}

function refusal(namespace: string, editors: readonly string[], why: string): Finding {
  const message = `${listed(editors)} could become root on a node through the namespace ${namespace}: ${why}`;
  return finding('access.editor-root', 'error', message);
}

/** Returns a warning if the object is a RoleBinding that lets people run pods in a namespace whose Pod Security level admits privileged pods. */
export function privilegedPodsWarning(view: View, { kind, metadata, roleRef }: KubeObject): readonly Change[] {
  if (kind !== 'RoleBinding' || (roleRef as { name: string }).name === 'view') return [];
  const { rights, network } = view.desired;
  const space = [...rights, ...network].find(
    ({ object }) => object.kind === 'Namespace' && object.metadata.name === metadata.namespace,
  )?.object;
  if (space === undefined || getsBaseline(view, space)) return [];
  const present = liveCluster(view)?.rights.get(keyOf(space))?.object.metadata.labels?.[POD_SECURITY];
  if ((space.metadata.labels?.[POD_SECURITY] ?? present ?? 'privileged') !== 'privileged') return [];
  const who = metadata.name.replace('keelson:', '');
  return [
    {
      summary: `warning for Namespace ${metadata.namespace}: no Pod Security label restricts its pods, so its ${who} can become root on a node`,
    },
  ];
}

/**
 * Gives a namespace the Pod Security level `baseline`, and creates it if need be. The label is not set by server-side apply. So a later apply keeps the label,
 * even though the manifest does not have it.
 */
export async function setBaseline(ctx: StepContext, call: KubeCall, view: View, object: KubeObject): Promise<void> {
  const { name } = object.metadata;
  const metadata = { name, labels: { [POD_SECURITY]: 'baseline' } };
  const live = liveOf(view, object);
  // Pods may have started since the plan.
  const why = live === undefined ? null : obstacleTo(view, live, await ctx.kube.preview(call, withBaseline(object)));
  if (why !== null)
    throw new KeelsonError('access.editor-root', refusal(name, undecidedFor(view, object), why).message);
  const answer = await (live === undefined
    ? ctx.kube.create(call, { apiVersion: 'v1', kind: 'Namespace', metadata })
    : ctx.kube.mergePatch(call, refOf(object), { metadata }));
  if (answer.is === 'ok') return;
  // If somebody else has just created the namespace, the next attempt checks its pods.
  const said = 'message' in answer ? answer.message : 'it has just been created or deleted';
  throw new KeelsonError('kube.refused', `the namespace ${name} has not got the level baseline: ${said}`, {
    host: call.on,
  });
}
