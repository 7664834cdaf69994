import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import { metadataOf, objectNames, selector } from '../render/names.ts';

interface Policy {
  podSelector?: { matchLabels?: Readonly<Record<string, string>>; matchExpressions?: readonly unknown[] };
  policyTypes?: readonly string[];
  egress?: readonly unknown[];
}

/**
 * Whether somebody else's NetworkPolicy restricts the members' egress. keelson adds its own egress policy only in that case, because the first egress policy
 * for a pod blocks all traffic that it does not list.
 */
export async function isEgressClosed(
  api: Pick<KubeApi, 'list'>,
  call: KubeCall,
  config: EtcdClusterConfig,
): Promise<boolean> {
  const kind = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' };
  const listed = await listAll(api, call, kind, { namespace: config.metadata.namespace });
  if (listed.is !== 'ok') return false;
  const labels = { ...config.spec.pods.labels, ...metadataOf(config, '').labels, ...selector(config) };
  const { egress, backup } = objectNames(config);
  const others = listed.objects.filter(({ metadata: { name } }) => name !== egress && name !== backup);
  return others.some((policy) => closes(policy, labels));
}

function closes({ spec }: KubeObject, labels: Readonly<Record<string, string>>): boolean {
  const { podSelector = {}, policyTypes, egress } = (spec ?? {}) as Policy;
  const { matchLabels = {}, matchExpressions = [] } = podSelector;
  const isAboutEgress = policyTypes?.includes('Egress') ?? egress !== undefined;
  const isAboutMembers = Object.entries(matchLabels).every(([name, value]) => labels[name] === value);
  return isAboutEgress && isAboutMembers && matchExpressions.length === 0;
}
