import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listFacts } from '../ports/kube-list.ts';
import { FLANNEL_DAEMON_SET } from '../render/flannel.ts';
import { KUBE_ROUTER } from '../render/kube-router.ts';
import type { KubeChangeFact } from './kube-changes.ts';

/** The NetworkPolicies whose enforcement begins or ends when flannel's DaemonSet is applied. */
export interface SwitchedPolicies {
  to: 'on' | 'off';
  /** Each as `namespace/name`. Null when the API server does not list them. */
  names: readonly string[] | null;
}

/** Whether a pod, or the template of a DaemonSet, has kube-router's container. */
export function hasKubeRouter({ spec }: KubeObject): boolean {
  const containers: readonly { name?: string }[] = (Object(spec).template?.spec ?? Object(spec)).containers ?? [];
  return containers.some(({ name }) => name === KUBE_ROUTER);
}

/** Lists the cluster's NetworkPolicies, but only if one of these changes adds kube-router to flannel's pods, or removes it. */
export async function readSwitchedPolicies(
  changes: ReadonlyMap<string, KubeChangeFact>,
  kube: Pick<KubeApi, 'list'>,
  call: KubeCall,
): Promise<{ switchedPolicies?: SwitchedPolicies }> {
  const { kind, name } = FLANNEL_DAEMON_SET;
  const change = changes.values().find(({ sent }) => sent.kind === kind && sent.metadata.name === name);
  if (change === undefined || change.live === null || hasKubeRouter(change.live) === hasKubeRouter(change.sent))
    return {};
  const policies = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' };
  const listed = await listFacts(kube, call, policies, {}, ({ metadata }) => [
    `${metadata.namespace}/${metadata.name}`,
  ]);
  const names = listed.is === 'ok' ? listed.objects : null;
  return { switchedPolicies: { to: hasKubeRouter(change.sent) ? 'on' : 'off', names } };
}
