import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape, WorkloadShape } from '../model/kube-shapes.ts';
import { type LabelSelector, selects } from '../model/label-selector.ts';
import type { KubeApi, KubeCall, KubePage, KubeRef } from '../ports/kube-api.ts';
import { DNS_LABELS, DNS_SCALED, isDnsBudget } from '../render/dns.ts';
import { podFact } from './kube-pods.ts';
import type { KubeDnsFact } from './types.ts';

/** The Deployment of CoreDNS that kubeadm creates. */
export const DNS: KubeRef = { apiVersion: 'apps/v1', kind: 'Deployment', namespace: 'kube-system', name: 'coredns' };
/**
 * Annotation of the CoreDNS Deployment. It lists the uids of CoreDNS pods that still share one node after keelson has tried to spread them by an eviction.
 * Later runs do not try again for these pods.
 */
export const DNS_PLACED = 'keelson.dev/placed-together';
/** One page of 500 is enough for all CoreDNS pods. At one pod for every 16 nodes, Kubernetes' maximum of 5,000 nodes needs 313 pods. */
const PAGE = { namespace: 'kube-system', limit: 500 };

interface DnsLists {
  pods: KubePage;
  budgets: KubePage;
}

/** Reads the pods of CoreDNS, and the PodDisruptionBudgets of their namespace. */
export async function readDnsLists(kube: Pick<KubeApi, 'list'>, call: KubeCall): Promise<DnsLists> {
  const [pods, budgets] = await Promise.all([
    kube.list(call, { apiVersion: 'v1', kind: 'Pod' }, { ...PAGE, labels: 'k8s-app=kube-dns' }),
    kube.list(call, { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' }, PAGE),
  ]);
  return { pods, budgets };
}

/** Returns the state of CoreDNS; null when the API server does not answer, or the cluster does not use kubeadm's CoreDNS. */
export async function readDns(kube: Pick<KubeApi, 'get' | 'list'>, call: KubeCall): Promise<KubeDnsFact | null> {
  const [got, lists] = await Promise.all([kube.get(call, DNS), readDnsLists(kube, call)]);
  return dnsFact(got.is === 'ok' ? got.object : null, lists);
}

export function dnsFact(deployment: KubeObject | null, { pods: listed, budgets }: DnsLists): KubeDnsFact | null {
  if (deployment === null || listed.is !== 'ok' || budgets.is !== 'ok') return null;
  // A pod that was stopped by a node shutdown stays in the API, although none of its containers runs. Ended and deleted pods are left out.
  const pods = listed.objects.filter((pod) => !podFact(pod).ended && podFact(pod).endsBy === null);
  const { replicas = 1, template } = (deployment as WorkloadShape).spec ?? {};
  const { annotations = {}, resourceVersion = '' } = deployment.metadata;
  const [, before, scaled] = /^(\d+) to (\d+)$/.exec(annotations[DNS_SCALED] ?? '') ?? [];
  const labels = [template?.metadata?.labels ?? DNS_LABELS, ...pods.map(({ metadata }) => metadata.labels ?? {})];
  return {
    pods: pods.map((pod) => {
      const { spec, status } = pod as PodShape;
      const ready = status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
      return { name: pod.metadata.name, uid: pod.metadata.uid ?? '', node: spec?.nodeName ?? null, ready };
    }),
    together: annotations[DNS_PLACED] ?? '',
    replicas,
    setByOthers: Number(scaled) === replicas ? Number(before) : replicas,
    resourceVersion,
    hasOwnBudget: budgets.objects.some(({ metadata }) => isDnsBudget(metadata)),
    otherBudgets: budgets.objects
      .filter((budget) => !isDnsBudget(budget.metadata) && labels.some((one) => covers(budget, one)))
      .map(({ metadata }) => metadata.name),
  };
}

/** Whether a PodDisruptionBudget covers pods with these labels. A budget without a selector covers no pod. */
function covers(budget: KubeObject, labels: Readonly<Record<string, string>>): boolean {
  const { selector } = (budget.spec ?? {}) as { selector?: LabelSelector };
  return selector !== undefined && selects(selector, labels);
}
