import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { TlsMode } from './tls-form.ts';

export const ports = { client: 2379, peer: 2380, metrics: 8080 } as const;

/** The names of the objects. The StatefulSet, the Service, the certificates and their Secrets have the names from etcd's documentation. */
export function objectNames({ metadata: { name } }: Pick<EtcdClusterConfig, 'metadata'>) {
  return {
    set: name,
    service: name,
    clientService: `${name}-client`,
    egress: `${name}-egress`,
    bootstrap: `${name}-bootstrap`,
    founded: `${name}-founded`,
    trust: `${name}-trust`,
    /** The name of keelson's lock, and of the role with keelson's permissions. */
    lease: `${name}-keelson`,
    /** The certificate that members serve on the client port. etcdctl in the pods also uses it. */
    clientCertificate: { name: `${name}-client`, secret: `${name}-client-tls` },
    /** The certificate for connections between members. */
    peerCertificate: { name: `${name}-server`, secret: `${name}-server-tls` },
    /** A certificate from the second issuer during a change of issuer. Only the CA in its Secret is used, so that members trust that issuer too. */
    otherCertificate: { name: `${name}-other`, secret: `${name}-other-tls` },
    ca: { name: `${name}-ca`, secret: `${name}-ca` },
    selfSigned: `${name}-selfsigned`,
    /** The CronJob for backups, and the Secret with the backup program and its keys. */
    backup: `${name}-backup`,
  } as const;
}

/** Returns `<namespace>.<name>`. A `kind: Cluster` never has a dot in its name, so backups of the two kinds cannot be confused in a shared directory. */
export function fullName({ metadata: { namespace, name } }: Pick<EtcdClusterConfig, 'metadata'>): string {
  return `${namespace}.${name}`;
}

export function podNames({ metadata, spec }: EtcdClusterConfig, replicas: number = spec.replicas): string[] {
  return Array.from({ length: replicas }, (_, ordinal) => `${metadata.name}-${ordinal}`);
}

/** Returns the claims of a pod's volumes. In a StatefulSet the name of a claim ends with the pod's name. */
export function claimsOf(claims: readonly KubeObject[], pod: string): KubeObject[] {
  return claims.filter(({ metadata }) => metadata.name.endsWith(`-${pod}`));
}

/** Returns the URL at which other members reach this member. Pods in the same namespace can resolve the short name. */
export function peerUrl({ metadata }: Pick<EtcdClusterConfig, 'metadata'>, pod: string, peers: TlsMode): string {
  return `${peers === 'tls' ? 'https' : 'http'}://${pod}.${metadata.name}:${ports.peer}`;
}

/** Whether `urls` contains the pod's peer URL, with or without TLS. */
export function isReachedBy(
  config: Pick<EtcdClusterConfig, 'metadata'>,
  pod: string,
  urls: readonly string[],
): boolean {
  return urls.includes(peerUrl(config, pod, 'tls')) || urls.includes(peerUrl(config, pod, 'plain'));
}

/** The largest number of members that keelson allows in an etcd. */
export const MOST_MEMBERS = 7;

/**
 * Returns every DNS name with which clients or members may connect to a member or to the Service. Names of members that may be added later are included, so
 * that certificates need not change with the number of members.
 */
export function dnsNames(config: EtcdClusterConfig): string[] {
  const { name, namespace } = config.metadata;
  const full = `${namespace}.svc.${config.spec.clusterDomain}`;
  const pods = podNames(config, MOST_MEMBERS).flatMap((pod) => [
    pod,
    `${pod}.${name}`,
    `${pod}.${name}.${namespace}`,
    `${pod}.${name}.${namespace}.svc`,
    `${pod}.${name}.${full}`,
  ]);
  return [...serviceNames(config, name), ...pods];
}

/** Returns the names at which pods can reach a Service. */
export function serviceNames({ metadata: { namespace }, spec }: EtcdClusterConfig, service: string): string[] {
  const inNamespace = `${service}.${namespace}`;
  return [service, inNamespace, `${inNamespace}.svc`, `${inNamespace}.svc.${spec.clusterDomain}`];
}

/** The label that selects the members' pods. It is unique in the namespace, so that several etcds can share a namespace. */
export function selector({ metadata: { name } }: Pick<EtcdClusterConfig, 'metadata'>): Record<string, string> {
  return { app: name };
}

/**
 * keelson's own label for the objects of an etcd. The `app.kubernetes.io` labels are not enough, because other programs also write them: Argo CD writes the
 * name of its application into `app.kubernetes.io/instance`.
 */
export const OWNER = 'keelson.dev/etcd';
const INSTANCE = 'app.kubernetes.io/instance';

/** Whether keelson has created an object for this etcd. Objects from earlier versions of keelson are recognised by the `app.kubernetes.io` labels alone. */
export function isOurs({ metadata: { name } }: EtcdClusterConfig, { metadata: { labels = {} } }: KubeObject): boolean {
  const { [OWNER]: owner, [INSTANCE]: instance, 'app.kubernetes.io/managed-by': by } = labels;
  return owner === undefined ? by === 'keelson' && instance === name : owner === name;
}

/** Returns a copy of the object with the label `keelson.dev/etcd` added. */
export function owned({ metadata: { name } }: EtcdClusterConfig, object: KubeObject): KubeObject {
  return { ...object, metadata: { ...object.metadata, labels: { ...object.metadata.labels, [OWNER]: name } } };
}

/**
 * Returns `object` with the live object's `INSTANCE` label, and without the `OWNER` label if the live object lacks it. This avoids updating an object from an
 * earlier keelson version only to add `OWNER`.
 */
export function labelledAs(live: KubeObject | null, object: KubeObject): KubeObject {
  const { [OWNER]: owner, ...labels } = object.metadata.labels ?? {};
  if (live === null || owner === undefined) return object;
  const { [OWNER]: mark, [INSTANCE]: instance } = live.metadata.labels ?? {};
  const kept = {
    ...(mark === undefined ? {} : { [OWNER]: owner }),
    ...(instance === undefined ? {} : { [INSTANCE]: instance }),
  };
  return { ...object, metadata: { ...object.metadata, labels: { ...labels, ...kept } } };
}

export function metadataOf(config: EtcdClusterConfig, name: string) {
  return {
    name,
    namespace: config.metadata.namespace,
    labels: {
      'app.kubernetes.io/name': 'etcd',
      'app.kubernetes.io/instance': config.metadata.name,
      'app.kubernetes.io/managed-by': 'keelson',
    },
  };
}
