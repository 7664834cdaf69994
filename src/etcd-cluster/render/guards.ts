import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { backupLabels } from './backup.ts';
import { metadataOf, objectNames, ports, selector } from './names.ts';

/** Returns the objects that protect the members: drains can evict only one member at a time, and only members can connect to the peer port. */
export function guardObjects(config: EtcdClusterConfig): KubeObject[] {
  const name = objectNames(config).set;
  const members = { podSelector: { matchLabels: selector(config) } };
  const readers = config.spec.metricsFrom.map((namespace) => ({
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
  }));
  return [
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: metadataOf(config, name),
      spec: { maxUnavailable: 1, selector: { matchLabels: selector(config) } },
    },
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: metadataOf(config, name),
      spec: {
        podSelector: { matchLabels: selector(config) },
        policyTypes: ['Ingress'],
        ingress: [
          { ports: [{ port: ports.client }] },
          { ports: [{ port: ports.peer }], from: [members] },
          // Metrics are not encrypted, so only pods in this namespace and in those of `metricsFrom` may read them. The kubelet's probes also use this port, but
          // no NetworkPolicy blocks them.
          { ports: [{ port: ports.metrics }], from: [{ podSelector: {} }, ...readers] },
        ],
      },
    },
  ];
}

/** Pods reach DNS at port 53. On OpenShift the DNS pods listen on 5353, and policies apply to the port of the pod, not of the Service. */
const dns = { ports: [53, 5353].flatMap((port) => ['UDP', 'TCP'].map((protocol) => ({ port, protocol }))) };

/** Returns the policy that allows egress between members, and from backups to their targets, in a namespace that restricts egress. */
export function egressObjects(config: EtcdClusterConfig): KubeObject[] {
  const { egress } = objectNames(config);
  const members = { podSelector: { matchLabels: selector(config) } };
  const to = [members];
  return [
    policy(config, egress, members, [{ to, ports: [{ port: ports.client }, { port: ports.peer }] }, dns]),
    ...(config.spec.backup === undefined ? [] : [backupEgress(config)]),
  ];
}

/** Returns the egress policy for backup pods. It allows the ports of the backup targets at any address, because the targets' addresses can change. */
export function backupEgress(config: EtcdClusterConfig): KubeObject {
  const to = [{ podSelector: { matchLabels: selector(config) } }];
  const targets = [...new Set((config.spec.backup?.to ?? []).map(portOf))].map((port) => ({ port }));
  const backups = { podSelector: { matchLabels: backupLabels(config) } };
  const outside = targets.length === 0 ? [] : [{ ports: targets }];
  return policy(config, objectNames(config).backup, backups, [
    { to, ports: [{ port: ports.client }] },
    dns,
    ...outside,
  ]);
}

function policy(
  config: EtcdClusterConfig,
  name: string,
  about: { podSelector: object },
  egress: readonly object[],
): KubeObject {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: metadataOf(config, name),
    spec: { ...about, policyTypes: ['Egress'], egress },
  };
}

const usualPorts: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 };

/** Returns the port of a backup target. Example targets: `ssh://backup@10.0.0.9:2222/srv`, `backup@10.0.0.9:/srv`, `https://s3.example.com`. */
function portOf({ url = '', endpoint = url }: { url?: string | undefined; endpoint?: string | undefined }): number {
  const { protocol = '', port = '' } = URL.parse(endpoint) ?? {};
  return port === '' ? (usualPorts[protocol] ?? 22) : Number(port);
}
