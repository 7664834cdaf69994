import * as z from 'zod';
import { BackupByPods } from '../fields/backup.ts';
import {
  byteQuantity,
  certificateSan,
  dnsDomain,
  dnsLabel,
  duration,
  etcdVersion,
  flagNameOnKubernetes,
  flagValue,
  imageRepository,
  imageTag,
  labelKey,
  labelValue,
  quantity,
  wholeNumber,
} from '../fields/grammar.ts';
import { API_VERSION } from '../schema.ts';
import { withAdvice } from '../yaml/problem-text.ts';

// The configuration of an etcd on Kubernetes. The JSON Schema and docs/reference/etcd-cluster.md are generated from the descriptions, defaults and examples
// here, as in ../schema.ts.

/** The defaults that the cross-field rules need, because these rules see the file before its defaults are filled in. */
export const defaults = { quotaBackendBytes: 2 * 2 ** 30, certificateValidity: '2160h', caValidity: '87600h' } as const;

/** The longest name of an EtcdCluster. A StatefulSet puts its name and a hash of ten characters into a label, and a label has at most 63 characters. */
const MAX_NAME = 52;

const size = (description: string, example: string) =>
  byteQuantity({ min: '64Mi', max: '64Ti' }).meta({ description, examples: [example] });

const storageClass = dnsDomain.optional().meta({
  description: 'Name of the StorageClass. By default the cluster’s default StorageClass.',
  examples: ['fast-ssd'],
});

const Storage = z
  .strictObject({
    size: size(
      'Size of each member’s volume: enough for two copies of the database, and for the write-ahead log unless that has its own volume.',
      '8Gi',
    ),
    storageClass,
    wal: z
      .strictObject({
        size: size('Size of the log’s volume.', '2Gi'),
        storageClass,
      })
      .optional()
      .meta({
        description: 'A volume of its own for the write-ahead log, on which the speed of every write depends.',
        examples: [{ size: '2Gi' }],
      }),
  })
  .meta({ description: 'The volumes of each member.' });

const Issuer = z.union(
  [
    z.enum(['certManager', 'keelson']),
    z.strictObject({
      kind: z
        .enum(['Issuer', 'ClusterIssuer'])
        .meta({ description: 'Kind of the issuer.', examples: ['ClusterIssuer'] }),
      name: dnsDomain.meta({ description: 'Its name.', examples: ['company-ca'] }),
    }),
  ],
  {
    error: withAdvice(
      'is not a valid issuer',
      'write certManager, keelson, or kind and name of an issuer of cert-manager',
    ),
  },
);

const Tls = z
  .strictObject({
    clients: z
      .union([z.boolean(), z.literal('both')], {
        error: withAdvice('says nothing about clients', 'write true, false, or both: with TLS and without'),
      })
      .default(true)
      .meta({
        description:
          'Whether clients use TLS, and show a certificate. With `both` clients without TLS are served too, while you move them.',
        examples: [true],
      }),
    peers: z
      .boolean()
      .default(true)
      .meta({
        description: 'Whether members use TLS among themselves, and show certificates.',
        examples: [true],
      }),
    issuer: Issuer.default('certManager').meta({
      description:
        'Who issues the certificates. `certManager`: a CA that keelson makes in cert-manager; `keelson`: a CA in the vault, without cert-manager; or an issuer of your own, by kind and name.',
      examples: ['certManager'],
    }),
    validity: duration({ min: '1h', max: '876000h' })
      .default(defaults.certificateValidity)
      .meta({
        description:
          'How long certificates are valid. They are renewed when a third of it is left: by cert-manager, or by the next `keelson apply`.',
        examples: ['2160h'],
      }),
    caValidity: duration({ min: '1h', max: '876000h' })
      .default(defaults.caValidity)
      .meta({
        description: 'Validity of the CA that keelson creates.',
        examples: ['87600h'],
      }),
    serverCertSANs: z
      .array(certificateSan)
      .default([])
      .meta({
        description: 'Further names and addresses by which clients reach etcd.',
        examples: [['etcd.example.com']],
      }),
  })
  .meta({ description: 'Encryption and certificates.' });

const Compaction = z
  .strictObject({
    mode: z
      .enum(['periodic', 'revision'])
      .default('periodic')
      .meta({
        description: 'What `retention` counts: time, or revisions.',
        examples: ['periodic'],
      }),
    retention: z
      .string()
      .regex(
        /^(?:[1-9]\d{0,8}|(?:\d{1,6}[hms])+)$/,
        withAdvice('is not a valid retention', 'write a duration such as 10m, or a number'),
      )
      .default('10m')
      .meta({
        description:
          'History that is kept: a duration, or with `mode: revision` a number of revisions, by default 10000. `0` keeps all of it, and the database grows for ever.',
        examples: ['1h'],
      }),
  })
  .meta({ description: 'How etcd forgets old revisions. Nothing else compacts an etcd that no API server uses.' });

/** The number of revisions that etcd's auto-compaction keeps, when the file sets no retention. */
const REVISIONS = '10000';

/**
 * Returns etcd's `auto-compaction-retention`. Revision mode has its own default, because the schema's default is a duration. etcd would read that duration as
 * 600 billion revisions.
 */
export function retentionOf({ mode, retention }: z.output<typeof Compaction>): string {
  return mode === 'revision' && !isNumber(retention) ? REVISIONS : retention;
}

export function isNumber(retention: string): boolean {
  return /^\d+$/.test(retention);
}

const amounts = z.partialRecord(z.enum(['cpu', 'memory', 'ephemeral-storage']), quantity);

const Pods = z
  .strictObject({
    resources: z
      .strictObject({
        requests: amounts
          .optional()
          .meta({ description: 'Resource requests of each member.', examples: [{ cpu: '500m', memory: '1Gi' }] }),
        limits: amounts
          .optional()
          .meta({ description: 'What a member may use at most.', examples: [{ memory: '4Gi' }] }),
      })
      .prefault({ requests: { cpu: '200m', memory: '512Mi' } })
      .meta({ description: 'CPU and memory of each member.' }),
    user: wholeNumber(1, 2 ** 31 - 1)
      .optional()
      .meta({
        description:
          'User ID that the pods run as, and that owns their volumes; 65532 by default. OpenShift wants one of the namespace’s range.',
        examples: [1000650000],
      }),
    priorityClassName: dnsDomain.optional().meta({
      description: 'PriorityClass of the pods.',
      examples: ['system-cluster-critical'],
    }),
    nodeSelector: z
      .record(labelKey, labelValue)
      .optional()
      .meta({
        description: 'Labels that a node must have.',
        examples: [{ disk: 'ssd' }],
      }),
    tolerations: z
      .array(
        z.strictObject({
          key: labelKey
            .optional()
            .meta({ description: 'Key of the taint. If absent, every key matches.', examples: ['dedicated'] }),
          operator: z
            .enum(['Exists', 'Equal'])
            .optional()
            .meta({ description: 'How the value is compared.', examples: ['Equal'] }),
          value: labelValue.optional().meta({ description: 'Value of the taint.', examples: ['etcd'] }),
          effect: z
            .enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute'])
            .optional()
            .meta({ description: 'Effect of the taint. If absent, every effect matches.', examples: ['NoSchedule'] }),
        }),
      )
      .optional()
      .meta({ description: 'Taints that the pods tolerate.', examples: [[{ key: 'dedicated', operator: 'Exists' }]] }),
    spread: z
      .enum(['required', 'preferred'])
      .default('preferred')
      .meta({
        description:
          'Whether it is required or only preferred that members run in different failure zones, as far as there are zones. Two members never share a node.',
        examples: ['required'],
      }),
    labels: z
      .record(labelKey, labelValue)
      .optional()
      .meta({ description: 'Further labels of the pods.', examples: [{ team: 'storage' }] }),
    annotations: z
      .record(labelKey, z.string())
      .optional()
      .meta({ description: 'Further annotations of the pods.', examples: [{ 'example.com/owner': 'storage' }] }),
  })
  .meta({ description: 'The members’ pods.' });

const Access = z
  .strictObject({
    type: z.enum(['ClusterIP', 'NodePort', 'LoadBalancer']).meta({
      description: 'Type of the Service.',
      examples: ['LoadBalancer'],
    }),
    annotations: z
      .record(labelKey, z.string())
      .optional()
      .meta({
        description: 'Its annotations, which load balancers of clouds read.',
        examples: [{ 'example.com/internal': 'true' }],
      }),
  })
  .meta({
    description: 'A further Service, for clients outside: its name is the cluster’s name followed by `-client`.',
    examples: [{ type: 'LoadBalancer' }],
  });

const Spec = z
  .strictObject({
    replicas: z
      .union([z.literal(1), z.literal(3), z.literal(5), z.literal(7)], {
        error: withAdvice(
          'is not an allowed number of members',
          'choose 1, 3, 5 or 7; an even number tolerates no more failures than one less',
        ),
      })
      .default(3)
      .meta({ description: 'Number of members: 1, 3, 5 or 7.', examples: [3] }),
    version: etcdVersion.meta({ description: 'Exact version of etcd, from v3.5.12 on.', examples: ['v3.6.8'] }),
    image: z
      .strictObject({
        repository: imageRepository.optional().meta({
          description: 'Repository of the image. By default that of the etcd project.',
          examples: ['registry.example.com/etcd'],
        }),
        tag: imageTag.optional().meta({ description: 'Its tag. By default the version.', examples: ['v3.6.8'] }),
        pullSecrets: z
          .array(dnsDomain)
          .optional()
          .meta({ description: 'Image pull Secrets for the registry.', examples: [['registry']] }),
      })
      .prefault({})
      .meta({ description: 'Where the image comes from.' }),
    tls: Tls.prefault({}),
    storage: Storage,
    quotaBackendBytes: byteQuantity({ min: '1Mi', max: '64Gi' })
      .default(defaults.quotaBackendBytes)
      .meta({
        description: 'Size at which the database takes no more writes; more than 8Gi is not advised.',
        examples: ['4Gi'],
      }),
    compaction: Compaction.prefault({}),
    heartbeatIntervalMs: wholeNumber(1, 10_000)
      .optional()
      .meta({ description: 'Time between two heartbeats of the leader; etcd’s own default is 100.', examples: [100] }),
    electionTimeoutMs: wholeNumber(10, 50_000)
      .optional()
      .meta({
        description: 'Time without heartbeat after which members elect a leader; etcd’s own default is 1000.',
        examples: [1000],
      }),
    extraArgs: z
      .array(
        z.strictObject({
          name: flagNameOnKubernetes.meta({
            description: 'Name of an etcd flag, without dashes in front.',
            examples: ['snapshot-count'],
          }),
          value: flagValue.meta({ description: 'Its value, always a string.', examples: ['10000'] }),
        }),
      )
      .default([])
      .meta({
        description: 'Further flags of etcd. Flags that keelson sets itself, and unsafe flags, are refused.',
        examples: [[{ name: 'snapshot-count', value: '10000' }]],
      }),
    pods: Pods.prefault({}),
    access: Access.optional(),
    backup: BackupByPods.optional(),
    metricsFrom: z
      .array(dnsLabel)
      .default([])
      .meta({
        description: 'Namespaces whose pods may read the metrics, besides the cluster’s own.',
        examples: [['monitoring']],
      }),
    clusterDomain: dnsDomain.default('cluster.local').meta({
      description: 'DNS domain of the Kubernetes cluster.',
      examples: ['cluster.local'],
    }),
  })
  .meta({ description: 'The desired state of the etcd cluster.' });

/** The schema of the file as the user writes it. It does not include the cross-field rules. */
export const EtcdClusterFile = z
  .strictObject({
    apiVersion: z.literal(API_VERSION).meta({ description: 'Version of this format.', examples: [API_VERSION] }),
    kind: z.literal('EtcdCluster').meta({ description: 'Always `EtcdCluster`.', examples: ['EtcdCluster'] }),
    metadata: z
      .strictObject({
        name: dnsLabel
          .regex(/^(?!\d)/, withAdvice('begins with a digit', 'begin with a letter: it is the name of a Service, too'))
          .max(MAX_NAME, withAdvice(`is longer than ${MAX_NAME} characters`, 'shorten it: Kubernetes adds to it'))
          .meta({
            description: 'Name of the StatefulSet and of its Service; the names of other objects begin with it.',
            examples: ['etcd'],
          }),
        namespace: dnsLabel
          .default('default')
          .meta({ description: 'Namespace of all objects.', examples: ['default'] }),
      })
      .meta({ description: 'Name and namespace of the etcd cluster.' }),
    spec: Spec,
  })
  .meta({ title: 'keelson etcd.yaml', description: 'An etcd on Kubernetes, as keelson makes and keeps it.' });

/** The configuration as all other code sees it, with every default filled in. */
export type EtcdClusterConfig = z.output<typeof EtcdClusterFile>;
