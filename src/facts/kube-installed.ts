import type { KubeObject } from '../model/kube-object.ts';
import type { ServiceShape } from '../model/kube-shapes.ts';
import type { KubeApi, KubeCall, KubeGot, KubePage, KubeRef } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { isDnsBudget } from '../render/dns.ts';
import { KUBEADM_RBAC } from '../render/kubeadm-rbac.ts';
import { DNS } from './kube-dns.ts';
import { gitOpsManager } from './kube-owners.ts';
import { refOf } from './kube-refs.ts';
import { CLUSTER_INFO, KUBEADM_CONFIG } from './kube-trust.ts';

/** The owner of an object of `kubeadm init`: one of the two add-ons, or kubeadm itself. */
export type Installed = 'kubeadm' | 'kube-proxy' | 'coredns';

export interface KubeInstalledFact {
  absent: readonly { of: Installed; ref: KubeRef }[];
  /** The add-ons that another tool manages, or whose work another program does. */
  ofOthers: readonly Installed[];
  /** Whether keelson's PodDisruptionBudget for CoreDNS exists. It shows that CoreDNS has run under keelson. */
  hadDns: boolean;
  /** The Service kube-dns. `address` is null if it is missing. Absent if another Service serves DNS in its place. */
  dnsService?: { address: string | null; isServed: boolean };
}

const namespace = 'kube-system';
const RBAC = 'rbac.authorization.k8s.io/v1';
const DNS_SERVICE: KubeRef = { apiVersion: 'v1', kind: 'Service', namespace, name: 'kube-dns' };

/** The objects that `kubeadm init` creates. A workload comes after the objects that its pods need. */
export const INSTALLED: Readonly<Record<Installed, readonly KubeRef[]>> = {
  kubeadm: [
    ...KUBEADM_RBAC.map(refOf),
    KUBEADM_CONFIG,
    { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: 'kubelet-config' },
    CLUSTER_INFO,
  ],
  'kube-proxy': [
    { apiVersion: 'v1', kind: 'ServiceAccount', namespace, name: 'kube-proxy' },
    { apiVersion: RBAC, kind: 'ClusterRoleBinding', name: 'kubeadm:node-proxier' },
    { apiVersion: RBAC, kind: 'Role', namespace, name: 'kube-proxy' },
    { apiVersion: RBAC, kind: 'RoleBinding', namespace, name: 'kube-proxy' },
    { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: 'kube-proxy' },
    { apiVersion: 'apps/v1', kind: 'DaemonSet', namespace, name: 'kube-proxy' },
  ],
  coredns: [
    { apiVersion: 'v1', kind: 'ServiceAccount', namespace, name: 'coredns' },
    { apiVersion: RBAC, kind: 'ClusterRole', name: 'system:coredns' },
    { apiVersion: RBAC, kind: 'ClusterRoleBinding', name: 'system:coredns' },
    { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: 'coredns' },
    DNS_SERVICE,
    DNS,
  ],
};

/** The labels with which Helm, Kubespray and Flux mark their objects. kubeadm sets none of them. */
const MANAGED = ['app.kubernetes.io/managed-by', 'addonmanager.kubernetes.io/mode', 'kustomize.toolkit.fluxcd.io/name'];

/** Matches the names of the pods of the Deployment coredns. The hash of a ReplicaSet has no vowels. */
const OWN_POD = /^coredns-[b-df-hj-np-tv-z\d]+-\w{5}$/;

interface SliceShape {
  endpoints?: readonly { conditions?: { ready?: boolean }; targetRef?: { name?: string } }[] | null;
}

/** Reads which objects of `kubeadm init` are missing. `known` has those that the caller has read. Returns null if the API server refuses a read. */
export async function readInstalled(
  kube: Pick<KubeApi, 'list'>,
  call: KubeCall,
  known: readonly { ref: KubeRef; got: KubeGot }[],
  dns: { pods: KubePage; budgets: KubePage },
): Promise<KubeInstalledFact | null> {
  const refs = Object.entries(INSTALLED).flatMap(([of, all]) => all.map((ref) => ({ of: of as Installed, ref })));
  const unread = refs.map(({ ref }) => ref).filter((ref) => !known.some((one) => isSame(one.ref, ref)));
  const kinds = new Map(unread.map((ref) => [`${ref.kind} ${ref.namespace}`, ref]));
  const [slices, ...lists] = await Promise.all([
    listAll(
      kube,
      call,
      { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice' },
      { namespace, labels: `kubernetes.io/service-name=${DNS_SERVICE.name}` },
    ),
    ...[...kinds.values()].map(({ apiVersion, kind, name: _name, ...place }) =>
      listAll(kube, call, { apiVersion, kind }, { ...place, metadataOnly: kind !== 'Service' }),
    ),
  ]);
  if (slices.is !== 'ok' || dns.pods.is !== 'ok' || dns.budgets.is !== 'ok') return null;
  if (lists.some(({ is }) => is !== 'ok') || known.some(({ got }) => got.is !== 'ok' && got.is !== 'absent'))
    return null;
  const all = [
    ...known.flatMap(({ got }) => (got.is === 'ok' ? [got.object] : [])),
    ...lists.flatMap((one) => (one.is === 'ok' ? one.objects : [])),
  ];
  const read = refs.map((one) => ({ ...one, found: all.find((object) => isSame(refOf(object), one.ref)) }));
  const service = read.find(({ ref }) => ref === DNS_SERVICE)?.found;
  const hasOtherService = service === undefined && all.some((one) => one.kind === 'Service' && servesDns(one));
  const serving = slices.objects
    .flatMap((slice) => (slice as SliceShape).endpoints ?? [])
    .filter(({ conditions }) => conditions?.ready !== false)
    .map(({ targetRef }) => targetRef?.name ?? '');
  const hasOtherDns =
    hasOtherService ||
    (service !== undefined && !selectsCoreDns(service)) ||
    serving.some((name) => !OWN_POD.test(name)) ||
    dns.pods.objects.some(({ metadata }) => !metadata.name.startsWith('coredns-'));
  // A Corefile often comes from a GitOps tool, while CoreDNS itself stays kubeadm's.
  const taken = read
    .filter(({ of, ref, found }) => of !== 'kubeadm' && ref.kind !== 'ConfigMap' && found && isManaged(found))
    .map(({ of }) => of);
  const address = (service as ServiceShape | undefined)?.spec?.clusterIP ?? null;
  return {
    absent: read.filter(({ found }) => found === undefined).map(({ of, ref }) => ({ of, ref })),
    ofOthers: hasOtherDns ? [...taken, 'coredns'] : taken,
    hadDns: dns.budgets.objects.some(({ metadata }) => isDnsBudget(metadata)),
    ...(!hasOtherService && { dnsService: { address, isServed: service !== undefined && serving.length > 0 } }),
  };
}

function isSame(a: KubeRef, b: KubeRef): boolean {
  return a.name === b.name && a.kind === b.kind && a.namespace === b.namespace;
}

function isManaged(found: KubeObject): boolean {
  const { labels = {} } = found.metadata;
  return gitOpsManager({ sent: found, found }) !== undefined || MANAGED.some((label) => label in labels);
}

function selectsCoreDns(service: KubeObject): boolean {
  return (service as ServiceShape).spec?.selector?.['k8s-app'] === 'kube-dns';
}

/** NodeLocal DNSCache has a Service of its own, which only leads to CoreDNS. */
function servesDns(service: KubeObject): boolean {
  const { ports = [] } = (service as ServiceShape).spec ?? {};
  return service.metadata.name !== 'kube-dns-upstream' && ports.some(({ port }) => port === 53);
}
