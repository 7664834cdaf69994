import { type EtcdClusterConfig, retentionOf } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { quantityText } from '../../model/quantity.ts';
import { bootstrapKeys } from './bootstrap.ts';
import { metadataOf, objectNames, ports, selector } from './names.ts';
import { ETCD, issuersNote, type TlsForm, type TlsMode } from './tls-form.ts';

/** The annotation that records etcd's version. It is needed because not every image tag shows the version. */
export const VERSION = 'keelson.dev/etcd-version';
const IMAGE_REPOSITORY = 'quay.io/coreos/etcd';
const CERTIFICATES = '/etc/etcd/certs';
/** The directory with the client certificate in pods. */
export const CLIENT_CERTIFICATES = `${CERTIFICATES}/client`;
/** The default user id of the members, which also owns their volumes. It has no user name. */
const USER = 65532;

/** Returns the user id under which members run. */
export function userOf({ spec }: Pick<EtcdClusterConfig, 'spec'>): number {
  return spec.pods.user ?? USER;
}

/** Returns the pods' security context. It also sets the owner of the members' volumes. */
export function membersSecurity(config: Pick<EtcdClusterConfig, 'spec'>) {
  return { ...securityOf(userOf(config)), fsGroupChangePolicy: 'OnRootMismatch' } as const;
}

/** Returns the security context of a pod that runs as one unprivileged user. */
export function securityOf(user: number) {
  return {
    runAsNonRoot: true,
    runAsUser: user,
    runAsGroup: user,
    fsGroup: user,
    seccompProfile: { type: 'RuntimeDefault' },
  } as const;
}

/** The StatefulSet's settings that change in stages, such as replicas and TLS. During such a change, their values differ from etcd.yaml. */
export interface Standing {
  /** The current number of etcd members. */
  replicas: number;
  tls: TlsForm;
  /** Whether the namespace restricts the egress of pods. */
  isEgressClosed?: boolean;
}

export function statefulSet(config: EtcdClusterConfig, { replicas, tls }: Standing): KubeObject {
  const { spec, metadata } = config;
  const { pods } = spec;
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { ...metadataOf(config, metadata.name), annotations: { [VERSION]: spec.version } },
    spec: {
      serviceName: objectNames(config).service,
      replicas,
      // Members need each other to become ready, so they must start at the same time.
      podManagementPolicy: 'Parallel',
      // Without a partition, the controller would replace the next pod even while another one is unhealthy. With this partition it replaces no pods, until
      // `keelson apply` lowers the partition for one pod.
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: Math.max(replicas, spec.replicas) } },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
      selector: { matchLabels: selector(config) },
      template: {
        metadata: {
          labels: { ...pods.labels, ...metadataOf(config, '').labels, ...selector(config) },
          ...annotationsOf({ ...pods.annotations, ...issuersNote(tls) }),
        },
        spec: podSpec(config, tls),
      },
      volumeClaimTemplates: claimTemplates(config),
    },
  };
}

function annotationsOf(annotations: Readonly<Record<string, string>>): {
  annotations?: Readonly<Record<string, string>>;
} {
  return Object.keys(annotations).length === 0 ? {} : { annotations };
}

function podSpec(config: EtcdClusterConfig, tls: TlsForm): Record<string, unknown> {
  const { image, pods } = config.spec;
  return {
    ...(image.pullSecrets === undefined ? {} : { imagePullSecrets: image.pullSecrets.map((name) => ({ name })) }),
    ...(pods.priorityClassName === undefined ? {} : { priorityClassName: pods.priorityClassName }),
    ...(pods.nodeSelector === undefined ? {} : { nodeSelector: pods.nodeSelector }),
    ...(pods.tolerations === undefined ? {} : { tolerations: pods.tolerations }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: membersSecurity(config),
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [
          { labelSelector: { matchLabels: selector(config) }, topologyKey: 'kubernetes.io/hostname' },
        ],
      },
    },
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: 'topology.kubernetes.io/zone',
        whenUnsatisfiable: pods.spread === 'required' ? 'DoNotSchedule' : 'ScheduleAnyway',
        labelSelector: { matchLabels: selector(config) },
      },
    ],
    containers: [container(config, tls)],
    ...volumesOf(config, tls),
  };
}

export function imageOf({ spec: { image, version } }: EtcdClusterConfig): string {
  return `${image.repository ?? IMAGE_REPOSITORY}:${image.tag ?? version}`;
}

function container(config: EtcdClusterConfig, tls: TlsForm): Record<string, unknown> {
  const { pods, storage } = config.spec;
  const names = objectNames(config);
  const probe = (path: string) => ({ httpGet: { path, port: ports.metrics }, timeoutSeconds: 5 });
  return {
    name: ETCD,
    image: imageOf(config),
    imagePullPolicy: 'IfNotPresent',
    command: ['/usr/local/bin/etcd'],
    args: argumentsOf(config, tls),
    env: environment(config, tls),
    // The ConfigMap that marks the bootstrap as complete comes last, so that its keys override those of the bootstrap ConfigMap.
    envFrom: [{ configMapRef: { name: names.bootstrap } }, { configMapRef: { name: names.founded, optional: true } }],
    ports: [
      { name: 'etcd-client', containerPort: ports.client },
      { name: 'etcd-server', containerPort: ports.peer },
      { name: 'etcd-metrics', containerPort: ports.metrics },
    ],
    resources: pods.resources,
    // With this setting, the pod's status contains the last log lines of a member that has exited.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
    // A large database takes long to open. The other probes begin only after this one has succeeded.
    startupProbe: { ...probe('/livez'), periodSeconds: 2, failureThreshold: 300 },
    readinessProbe: { ...probe('/readyz'), periodSeconds: 5, successThreshold: 1, failureThreshold: 30 },
    livenessProbe: { ...probe('/livez'), periodSeconds: 10, failureThreshold: 3 },
    volumeMounts: [
      { name: 'etcd-data', mountPath: '/data' },
      ...(storage.wal === undefined ? [] : [{ name: 'etcd-wal', mountPath: '/wal' }]),
      ...withTls(tls.clients, { name: 'etcd-client-tls', mountPath: CLIENT_CERTIFICATES, readOnly: true }),
      ...withTls(tls.peers, { name: 'etcd-server-tls', mountPath: `${CERTIFICATES}/server`, readOnly: true }),
    ],
  };
}

/**
 * Returns the container's environment variables. Their order matters: Kubernetes expands `$(NAME)` in a value only if `NAME` is defined earlier in the list.
 * The container's arguments can use `$(NAME)` too.
 */
function environment(config: EtcdClusterConfig, { clients }: TlsForm): Record<string, unknown>[] {
  const names = objectNames(config);
  const field = (name: string, fieldPath: string) => ({ name, valueFrom: { fieldRef: { fieldPath } } });
  const client = CLIENT_CERTIFICATES;
  return [
    field('K8S_NAMESPACE', 'metadata.namespace'),
    field('HOSTNAME', 'metadata.name'),
    { name: 'SERVICE_NAME', value: names.service },
    {
      name: 'ETCDCTL_ENDPOINTS',
      value: `${clients === 'plain' ? 'http' : 'https'}://$(HOSTNAME).$(SERVICE_NAME):${ports.client}`,
    },
    ...withTls(
      clients,
      { name: 'ETCDCTL_KEY', value: `${client}/tls.key` },
      { name: 'ETCDCTL_CERT', value: `${client}/tls.crt` },
      { name: 'ETCDCTL_CACERT', value: `${client}/ca.crt` },
    ),
  ];
}

/** Returns the items when the port uses certificates, otherwise an empty list. */
function withTls<T>(speech: TlsMode, ...items: readonly T[]): readonly T[] {
  return speech === 'plain' ? [] : items;
}

function argumentsOf({ spec }: EtcdClusterConfig, { clients, peers }: TlsForm): string[] {
  const { storage, compaction } = spec;
  const peer = peers === 'tls' ? 'https' : 'http';
  const listen = { plain: ['http'], both: ['https', 'http'], tls: ['https'] }[clients];
  const server = `${CERTIFICATES}/server`;
  const optional = (flag: string, value: number | undefined) => (value === undefined ? [] : [`--${flag}=${value}`]);
  return [
    '--name=$(HOSTNAME)',
    '--data-dir=/data',
    // The WAL directory must be a subfolder of the volume, not the mount point: etcd replaces the directory when it creates its write-ahead log.
    `--wal-dir=${storage.wal === undefined ? '/data/wal' : '/wal/wal'}`,
    `--listen-peer-urls=${peer}://0.0.0.0:${ports.peer}`,
    `--listen-client-urls=${listen.map((scheme) => `${scheme}://0.0.0.0:${ports.client}`).join(',')}`,
    // Clients in other namespaces learn this URL from the member list. It stays http as long as members accept http, so that all clients can use it.
    `--advertise-client-urls=${clients === 'tls' ? 'https' : 'http'}://$(HOSTNAME).$(SERVICE_NAME).$(K8S_NAMESPACE).svc:${ports.client}`,
    `--initial-advertise-peer-urls=${peer}://$(HOSTNAME).$(SERVICE_NAME):${ports.peer}`,
    `--initial-cluster-state=$(${bootstrapKeys.state})`,
    `--initial-cluster-token=$(${bootstrapKeys.token})`,
    `--initial-cluster=$(${bootstrapKeys.cluster})`,
    `--listen-metrics-urls=http://0.0.0.0:${ports.metrics}`,
    ...withTls(
      clients,
      '--client-cert-auth',
      '--trusted-ca-file=$(ETCDCTL_CACERT)',
      '--cert-file=$(ETCDCTL_CERT)',
      '--key-file=$(ETCDCTL_KEY)',
    ),
    ...withTls(
      peers,
      '--peer-client-cert-auth',
      `--peer-trusted-ca-file=${server}/ca.crt`,
      `--peer-cert-file=${server}/tls.crt`,
      `--peer-key-file=${server}/tls.key`,
    ),
    `--quota-backend-bytes=${spec.quotaBackendBytes}`,
    `--auto-compaction-mode=${compaction.mode}`,
    `--auto-compaction-retention=${retentionOf(compaction)}`,
    ...optional('heartbeat-interval', spec.heartbeatIntervalMs),
    ...optional('election-timeout', spec.electionTimeoutMs),
    ...corruptCheck(spec),
    ...spec.extraArgs.filter(({ name }) => name !== 'feature-gates').map(({ name, value }) => `--${name}=${value}`),
  ];
}

/** Returns the flag that enables the initial corruption check: a member compares its data with that of the other members before it serves clients. */
function corruptCheck({ version, extraArgs }: EtcdClusterConfig['spec']): string[] {
  if (version.startsWith('v3.5.')) return ['--experimental-initial-corrupt-check=true'];
  const gates = extraArgs.find(({ name }) => name === 'feature-gates')?.value.split(',') ?? [];
  const others = gates.filter((gate) => !gate.startsWith('InitialCorruptCheck='));
  return [`--feature-gates=${['InitialCorruptCheck=true', ...others].join(',')}`];
}

function volumesOf(config: EtcdClusterConfig, tls: TlsForm): { volumes?: unknown[] } {
  const volumes = [
    ...withTls(tls.clients, clientVolume(config)),
    ...withTls(tls.peers, certificateVolume(config, 'etcd-server-tls', objectNames(config).peerCertificate.secret)),
  ];
  return volumes.length === 0 ? {} : { volumes };
}

/** Returns the volume that holds both the client certificate and the CAs that clients trust. */
export function clientVolume(config: EtcdClusterConfig): Record<string, unknown> {
  return certificateVolume(config, 'etcd-client-tls', objectNames(config).clientCertificate.secret);
}

/** Returns the volume for a certificate's Secret. During a change of issuer, a ConfigMap with both CAs overrides the Secret's ca.crt. */
function certificateVolume(config: EtcdClusterConfig, name: string, secret: string): Record<string, unknown> {
  const sources = [{ secret: { name: secret } }, { configMap: { name: objectNames(config).trust, optional: true } }];
  return { name, projected: { sources } };
}

export interface ClaimTemplate {
  metadata: { name: string };
  spec: {
    accessModes: readonly string[];
    storageClassName?: string;
    resources: { requests: { storage: string } };
  };
}

/** Returns the volume claim templates of the StatefulSet. */
export function claimTemplates({ spec: { storage } }: EtcdClusterConfig): ClaimTemplate[] {
  return [claim('etcd-data', storage), ...(storage.wal === undefined ? [] : [claim('etcd-wal', storage.wal)])];
}

function claim(
  name: string,
  { size, storageClass }: { size: number; storageClass?: string | undefined },
): ClaimTemplate {
  return {
    metadata: { name },
    spec: {
      accessModes: ['ReadWriteOnce'],
      ...(storageClass === undefined ? {} : { storageClassName: storageClass }),
      resources: { requests: { storage: quantityText(size) } },
    },
  };
}
