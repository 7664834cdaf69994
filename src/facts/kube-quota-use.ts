import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape, Requester } from '../model/kube-shapes.ts';
import { readQuantity } from '../model/quantity.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listFacts } from '../ports/kube-list.ts';
import { DEFAULT_REQUESTS } from '../render/rights.ts';

/** The amount of each resource in use. The keys are those of a ResourceQuota, such as `requests.cpu`. */
export type QuotaUse = Readonly<Record<string, number>>;

/** Computes the quota that the namespace's pods and claims would need if the pods were recreated. Returns null when they cannot be listed. */
export async function readQuotaUse(kube: KubeApi, call: KubeCall, namespace = 'default'): Promise<QuotaUse | null> {
  const [pods, claims] = await Promise.all([
    listFacts(kube, call, { apiVersion: 'v1', kind: 'Pod' }, { namespace }, podUse),
    listFacts(kube, call, { apiVersion: 'v1', kind: 'PersistentVolumeClaim' }, { namespace }, ({ spec }) => [
      readQuantity((spec as Requester | undefined)?.resources?.requests?.storage ?? '0'),
    ]),
  ]);
  if (pods.is !== 'ok' || claims.is !== 'ok') return null;
  return {
    'requests.cpu': sum(pods.objects.map(({ cpu }) => cpu)),
    'requests.memory': sum(pods.objects.map(({ memory }) => memory)),
    'requests.storage': sum(claims.objects),
    pods: pods.objects.length,
  };
}

function podUse(pod: KubeObject): readonly { cpu: number; memory: number }[] {
  const { spec: { containers = [], initContainers = [] } = {}, status } = pod as PodShape;
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return [];
  const running = [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')];
  const amountOf = (name: 'cpu' | 'memory'): number => {
    const of = ({ resources }: Requester) => readQuantity(resources?.requests?.[name] ?? DEFAULT_REQUESTS[name]);
    return Math.max(sum(running.map(of)), ...initContainers.map(of));
  };
  return [{ cpu: amountOf('cpu'), memory: amountOf('memory') }];
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((all, one) => all + one, 0);
}
