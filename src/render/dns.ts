import type { KubeObject } from '../model/kube-object.ts';

/** The labels of kubeadm's CoreDNS pods. */
export const DNS_LABELS = { 'k8s-app': 'kube-dns' } as const;

/**
 * keelson's PodDisruptionBudget for CoreDNS. With `maxUnavailable` it fits any number of replicas. Pods that are not ready may always be evicted, because they
 * answer no queries.
 */
export const DNS_BUDGET: KubeObject = {
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: 'keelson-coredns', namespace: 'kube-system' },
  spec: { maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow', selector: { matchLabels: DNS_LABELS } },
};

/** Whether a PodDisruptionBudget is keelson's own for CoreDNS. */
export function isDnsBudget({ namespace, name }: { namespace?: string; name: string }): boolean {
  return namespace === DNS_BUDGET.metadata.namespace && name === DNS_BUDGET.metadata.name;
}

/** Annotation of the CoreDNS Deployment: `2 to 5` says that keelson has set 5 replicas, and that somebody else had set 2 before. */
export const DNS_SCALED = 'keelson.dev/scaled';

/**
 * Annotation of the CoreDNS Deployment. During an upgrade it holds the settings of the Service `kube-dns`, as a merge patch. kubeadm first replaces the
 * Deployment and then the Service, and accepts no patches for the Service. So keelson restores the Service's settings from this annotation afterwards.
 */
export const DNS_SERVICE_KEPT = 'keelson.dev/service-settings';

/** The file name of the patch for the CoreDNS Deployment. kubeadm reads the patch's target and type from the name. */
export const DNS_PATCH_FILE = 'corednsdeployment+json.json';

/** The CoreDNS settings that an upgrade keeps. Image, ports, probes and security context are left out, because they depend on the version of CoreDNS. */
const KEPT = {
  deployment: ['strategy', 'minReadySeconds'],
  metadata: ['labels', 'annotations'],
  pod: [
    'affinity',
    'nodeSelector',
    'tolerations',
    'topologySpreadConstraints',
    'priorityClassName',
    'imagePullSecrets',
    'dnsPolicy',
    'dnsConfig',
    'volumes',
    'initContainers',
  ],
  container: ['resources', 'args', 'env', 'envFrom', 'volumeMounts'],
} as const;

type Fields = Readonly<Record<string, unknown>>;

interface DeploymentShape {
  spec?: Fields & { template?: { metadata?: Fields; spec?: Fields & { containers?: readonly Fields[] } } };
}

/**
 * Returns a JSON patch (RFC 6902) that gives kubeadm's new CoreDNS Deployment the settings of the current one; null when there are none. `kubeadm upgrade`
 * replaces the whole Deployment, and keeps only the number of replicas (kubeadm#3033).
 */
export function dnsUpgradePatch(deployment: KubeObject, service: KubeObject | null = null): string | null {
  const { spec } = deployment as DeploymentShape;
  const pod = spec?.template?.spec;
  const container = pod?.containers?.find(({ name }) => name === 'coredns');
  // Without a container of kubeadm's name, one of the others is the DNS server, and a second server would fight for its port.
  const others = container === undefined ? [] : (pod?.containers ?? []).filter((one) => one !== container);
  const scaled = deployment.metadata.annotations?.[DNS_SCALED];
  // The Service settings saved in the annotation take precedence, because an interrupted run may already have replaced the Service.
  const kept =
    deployment.metadata.annotations?.[DNS_SERVICE_KEPT] ?? (service === null ? undefined : settingsOf(service));
  const annotations = { [DNS_SCALED]: scaled, [DNS_SERVICE_KEPT]: kept };
  const operations = [
    ...((scaled ?? kept) === undefined ? [] : added('/metadata', { annotations }, ['annotations'])),
    ...added('/spec', spec, KEPT.deployment),
    ...added('/spec/template/metadata', spec?.template?.metadata, KEPT.metadata),
    ...added('/spec/template/spec', pod, KEPT.pod),
    ...added('/spec/template/spec/containers/0', container, KEPT.container),
    ...others.map((value, n) => ({ op: 'add', path: `/spec/template/spec/containers/${n + 1}`, value })),
  ];
  return operations.length === 0 ? null : `${JSON.stringify(operations)}\n`;
}

function settingsOf({ metadata: { labels, annotations }, spec }: KubeObject): string {
  return JSON.stringify({ metadata: { labels, annotations }, spec });
}

/** Returns a JSON patch operation for each of the fields `names` that `from` has. The operation `add` also replaces a field that exists. */
function added(at: string, from: Fields | undefined, names: readonly string[]): readonly Fields[] {
  return names.flatMap((name) =>
    from?.[name] === undefined ? [] : [{ op: 'add', path: `${at}/${name}`, value: from[name] }],
  );
}
