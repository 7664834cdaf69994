import { KeelsonError } from '../../../model/errors.ts';
import type { NodeShape, NodeTaint } from '../../../model/kube-shapes.ts';
import type { KubeCall } from '../../../ports/kube-api.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { LEAVING, type LeavingMark, leavingMarks } from '../../../state/nodes/cordoned.ts';

/** The taint that Kubernetes defines for a machine whose pods will never report again. */
export const OUT_OF_SERVICE: NodeTaint = {
  key: 'node.kubernetes.io/out-of-service',
  value: 'nodeshutdown',
  effect: 'NoExecute',
};

const ATTEMPTS = 5;

/**
 * Cordons a node, so that no new pod is scheduled there. With `givenUp`, the node also gets the taint {@link OUT_OF_SERVICE}. Does nothing when the Node does
 * not exist.
 */
export async function cordon(ctx: StepContext, call: KubeCall, name: string, { givenUp = false } = {}): Promise<void> {
  const ref = { apiVersion: 'v1', kind: 'Node', name };
  for (let attempt = 1; ; attempt += 1) {
    const got = await ctx.kube.get(call, ref);
    if (got.is === 'absent') return;
    if (got.is !== 'ok') throw refused(name, got);
    const { metadata } = got.object;
    const { unschedulable = false, taints = [] } = (got.object as NodeShape).spec ?? {};
    const tainted = !givenUp || taints.some(({ key }) => key === OUT_OF_SERVICE.key);
    if (unschedulable && tainted) return;
    const marks = new Set<string>(leavingMarks(metadata.annotations ?? {}));
    const did: LeavingMark[] = [];
    if (!unschedulable) did.push('unschedulable');
    if (!tainted) did.push('out-of-service');
    for (const mark of did) marks.add(mark);
    const annotations = { [LEAVING]: [...marks].join(',') };
    const spec = { unschedulable: true, ...(tainted ? {} : { taints: [...taints, OUT_OF_SERVICE] }) };
    const { resourceVersion } = metadata;
    const patched = await ctx.kube.mergePatch(call, ref, { metadata: { resourceVersion, annotations }, spec });
    if (patched.is === 'ok' || patched.is === 'absent') return;
    // The patch is repeated after a conflict, because the kubelet and the node controller also change the Node.
    if (patched.is !== 'conflict' || attempt === ATTEMPTS) throw refused(name, patched);
  }
}

/** Undoes the changes of {@link cordon} on a node that stays in the cluster. A cordon by somebody else is kept. */
export async function uncordon(ctx: StepContext, call: KubeCall, name: string): Promise<void> {
  const ref = { apiVersion: 'v1', kind: 'Node', name };
  for (let attempt = 1; ; attempt += 1) {
    const got = await ctx.kube.get(call, ref);
    if (got.is === 'absent') return;
    if (got.is !== 'ok') throw refused(name, got);
    const { resourceVersion, annotations = {} } = got.object.metadata;
    if (annotations[LEAVING] === undefined) return;
    const marks = leavingMarks(annotations);
    const { taints = [] } = (got.object as NodeShape).spec ?? {};
    const spec = {
      ...(marks.includes('unschedulable') ? { unschedulable: null } : {}),
      ...(marks.includes('out-of-service') ? { taints: taints.filter(({ key }) => key !== OUT_OF_SERVICE.key) } : {}),
    };
    const patched = await ctx.kube.mergePatch(call, ref, {
      metadata: { resourceVersion, annotations: { [LEAVING]: null } },
      spec,
    });
    if (patched.is === 'ok' || patched.is === 'absent') return;
    if (patched.is !== 'conflict' || attempt === ATTEMPTS) throw refused(name, patched);
  }
}

/** Returns a taint in kubectl's format. */
export function taintText({ key, value = '', effect }: NodeTaint): string {
  return value === '' ? `${key}:${effect}` : `${key}=${value}:${effect}`;
}

/** Sets an annotation of a Node, or removes it for null. Does nothing when the Node does not exist. */
export async function annotate(
  ctx: StepContext,
  call: KubeCall,
  name: string,
  key: string,
  value: string | null,
): Promise<void> {
  const ref = { apiVersion: 'v1', kind: 'Node', name };
  const patched = await ctx.kube.mergePatch(call, ref, { metadata: { annotations: { [key]: value } } });
  if (patched.is !== 'ok' && patched.is !== 'absent') throw refused(name, patched);
}

/** An overloaded or failing server counts as unreachable, because another attempt may succeed. */
function refused(name: string, { message, status = 0 }: { message: string; status?: number }): KeelsonError {
  const code = status === 429 || status >= 500 ? 'kube.unreachable' : 'kube.refused';
  return new KeelsonError(code, `the API server refused to change the node ${name}: ${message}`);
}
