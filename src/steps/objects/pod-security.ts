import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { POD_SECURITY } from '../../render/rights.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import type { Change } from '../lib/types.ts';

/** The namespaces that the API server creates itself. */
const BUILT_IN: ReadonlySet<string> = new Set(['default', 'kube-system', 'kube-public', 'kube-node-lease']);

/**
 * Whether the object is a new namespace that has editors or admins, but no Pod Security level. Such a namespace gets the level `baseline`, because a
 * privileged pod on a control plane can read the CA's key. An existing namespace keeps its level, because its pods may need that level.
 */
export function getsBaseline(view: View, object: KubeObject): boolean {
  const { name, labels } = object.metadata;
  if (object.kind !== 'Namespace' || labels?.[POD_SECURITY] !== undefined || BUILT_IN.has(name)) return false;
  const { editors = [], admins = [] } = view.desired.config.spec.namespaces?.find((one) => one.name === name) ?? {};
  return editors.length + admins.length > 0 && liveCluster(view)?.rights.has(keyOf(object)) !== true;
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
 * Creates a namespace with the Pod Security level `baseline`. The label is set by a create request, not by server-side apply. So a later apply keeps the label,
 * even though the manifest does not have it.
 */
export async function createWithBaseline(ctx: StepContext, call: KubeCall, name: string): Promise<void> {
  const metadata = { name, labels: { [POD_SECURITY]: 'baseline' } };
  const created = await ctx.kube.create(call, { apiVersion: 'v1', kind: 'Namespace', metadata });
  if (created.is !== 'ok' && created.is !== 'exists')
    throw new KeelsonError(
      'kube.refused',
      `the API server refused to create the namespace ${name}: ${created.message}`,
      { host: call.on },
    );
}
