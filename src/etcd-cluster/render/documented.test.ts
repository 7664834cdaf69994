import { expect, it } from 'vitest';
import { parseEtcdCluster } from '../../config/parse.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { etcdSetObjects } from './index.ts';

// Compares our objects with those of etcd's page "Running etcd clusters as a Kubernetes StatefulSet", with its TLS switched on, field by field. Each difference
// has a reason here.

const REASONS: Readonly<Record<string, string>> = {
  'StatefulSet spec.updateStrategy.rollingUpdate.partition':
    'the controller takes the next pod down while another one is not healthy',
  'StatefulSet spec.persistentVolumeClaimRetentionPolicy': 'says what is the default: no volume is ever deleted',
  'StatefulSet template.annotations.serviceName': 'the name of the Service is known, and stands in the environment',
  'StatefulSet template.annotations.keelson.dev/issuers': 'members trust another CA only after a restart',
  'StatefulSet template.affinity': 'matchLabels says the same as the expression',
  'StatefulSet template.topologySpreadConstraints': 'spreads the members over failure zones',
  'StatefulSet template.securityContext': 'etcd needs no permissions',
  'StatefulSet template.automountServiceAccountToken': 'etcd asks no API server',
  'StatefulSet template.enableServiceLinks': 'etcd would read variables of other Services that begin with ETCD_',
  'StatefulSet template.volumes': 'the CAs that etcd trusts can come from a bundle',
  'StatefulSet container.image': 'the version of the configuration',
  'StatefulSet container.terminationMessagePolicy': 'the last words of a member are in its pod’s status',
  'StatefulSet container.resources': 'a member that starves loses its leadership',
  'StatefulSet container.securityContext': 'etcd needs no permissions',
  'StatefulSet container.envFrom': 'how a member starts changes without a new pod',
  'StatefulSet container.startupProbe': 'a large database takes its time to open',
  'StatefulSet container.readinessProbe': 'the startup probe waits instead of a delay',
  'StatefulSet container.livenessProbe': 'the startup probe waits instead of a delay',
  'StatefulSet env.SERVICE_NAME': 'the name of the Service is known',
  'StatefulSet env.URI_SCHEME': 'clients and peers can have different ones',
  'StatefulSet env.ETCDCTL_ENDPOINTS': 'names the scheme',
  'StatefulSet args.--listen-peer-urls': 'the scheme stands here',
  'StatefulSet args.--listen-client-urls': 'the scheme stands here',
  'StatefulSet args.--advertise-client-urls': 'clients of other namespaces learn it from the member list',
  'StatefulSet args.--initial-advertise-peer-urls': 'the scheme stands here',
  'StatefulSet args.--initial-cluster-state': 'comes from the ConfigMap',
  'StatefulSet args.--initial-cluster-token': 'is unique beyond the namespace',
  'StatefulSet args.--initial-cluster': 'comes from the ConfigMap',
  'StatefulSet args.--quota-backend-bytes': 'the size of the volume follows from it',
  'StatefulSet args.--auto-compaction-mode': 'nobody else compacts this etcd',
  'StatefulSet args.--auto-compaction-retention': 'nobody else compacts this etcd',
  'StatefulSet args.--feature-gates': 'a member compares its data with the others’ before it serves',
  'StatefulSet spec.volumeClaimTemplates': '1Gi is less than the database may have',
};

const documentedService = {
  type: 'ClusterIP',
  clusterIP: 'None',
  selector: { app: 'etcd' },
  publishNotReadyAddresses: true,
  ports: [
    { name: 'etcd-client', port: 2379 },
    { name: 'etcd-server', port: 2380 },
    { name: 'etcd-metrics', port: 8080 },
  ],
};

const certificates = '/etc/etcd/certs';
const documentedContainer = {
  name: 'etcd',
  image: 'quay.io/coreos/etcd:v3.5.15',
  imagePullPolicy: 'IfNotPresent',
  ports: [
    { name: 'etcd-client', containerPort: 2379 },
    { name: 'etcd-server', containerPort: 2380 },
    { name: 'etcd-metrics', containerPort: 8080 },
  ],
  readinessProbe: {
    httpGet: { path: '/readyz', port: 8080 },
    initialDelaySeconds: 10,
    periodSeconds: 5,
    timeoutSeconds: 5,
    successThreshold: 1,
    failureThreshold: 30,
  },
  livenessProbe: {
    httpGet: { path: '/livez', port: 8080 },
    initialDelaySeconds: 15,
    periodSeconds: 10,
    timeoutSeconds: 5,
    failureThreshold: 3,
  },
  command: ['/usr/local/bin/etcd'],
  volumeMounts: [
    { name: 'etcd-data', mountPath: '/data' },
    { name: 'etcd-client-tls', mountPath: `${certificates}/client`, readOnly: true },
    { name: 'etcd-server-tls', mountPath: `${certificates}/server`, readOnly: true },
  ],
};

const documentedEnvironment: Readonly<Record<string, unknown>> = {
  K8S_NAMESPACE: { fieldRef: { fieldPath: 'metadata.namespace' } },
  HOSTNAME: { fieldRef: { fieldPath: 'metadata.name' } },
  SERVICE_NAME: { fieldRef: { fieldPath: "metadata.annotations['serviceName']" } },
  ETCDCTL_ENDPOINTS: '$(HOSTNAME).$(SERVICE_NAME):2379',
  ETCDCTL_KEY: `${certificates}/client/tls.key`,
  ETCDCTL_CERT: `${certificates}/client/tls.crt`,
  ETCDCTL_CACERT: `${certificates}/client/ca.crt`,
  URI_SCHEME: 'https',
};

const scheme = '$(URI_SCHEME)';
const own = '$(HOSTNAME).$(SERVICE_NAME)';
const documentedArguments = [
  '--name=$(HOSTNAME)',
  '--data-dir=/data',
  '--wal-dir=/data/wal',
  `--listen-peer-urls=${scheme}://0.0.0.0:2380`,
  `--listen-client-urls=${scheme}://0.0.0.0:2379`,
  `--advertise-client-urls=${scheme}://${own}:2379`,
  '--initial-cluster-state=new',
  '--initial-cluster-token=etcd-$(K8S_NAMESPACE)',
  `--initial-cluster=${[0, 1, 2].map((n) => `etcd-${n}=${scheme}://etcd-${n}.$(SERVICE_NAME):2380`).join(',')}`,
  `--initial-advertise-peer-urls=${scheme}://${own}:2380`,
  '--listen-metrics-urls=http://0.0.0.0:8080',
  '--client-cert-auth',
  '--trusted-ca-file=$(ETCDCTL_CACERT)',
  '--cert-file=$(ETCDCTL_CERT)',
  '--key-file=$(ETCDCTL_KEY)',
  '--peer-client-cert-auth',
  `--peer-trusted-ca-file=${certificates}/server/ca.crt`,
  `--peer-cert-file=${certificates}/server/tls.crt`,
  `--peer-key-file=${certificates}/server/tls.key`,
];

const documentedTemplate = {
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        {
          labelSelector: { matchExpressions: [{ key: 'app', operator: 'In', values: ['etcd'] }] },
          topologyKey: 'kubernetes.io/hostname',
        },
      ],
    },
  },
  volumes: ['etcd-client-tls', 'etcd-server-tls'].map((name) => ({
    name,
    secret: { secretName: name, optional: false },
  })),
};

const documentedSet = {
  serviceName: 'etcd',
  replicas: 3,
  podManagementPolicy: 'Parallel',
  'updateStrategy.type': 'RollingUpdate',
  selector: { matchLabels: { app: 'etcd' } },
  volumeClaimTemplates: [
    {
      metadata: { name: 'etcd-data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    },
  ],
};

type Fields = Readonly<Record<string, unknown>>;

function under(prefix: string, fields: Fields): [string, unknown][] {
  return Object.entries(fields).map(([name, value]) => [`${prefix}.${name}`, value]);
}

function flagsOf(args: readonly string[]): Fields {
  return Object.fromEntries(args.map((arg) => [arg.split('=')[0], arg]));
}

interface Ours {
  spec: Fields & {
    updateStrategy: { type: string; rollingUpdate: { partition: number } };
    template: {
      metadata: { annotations?: Fields };
      spec: Fields & { containers: [Fields & { args: string[]; env: Env[] }] };
    };
  };
}
interface Env {
  name: string;
  value?: string;
  valueFrom?: unknown;
}

function ourFields({ spec }: Ours): Map<string, unknown> {
  const { template, updateStrategy, ...set } = spec;
  const { containers, ...pod } = template.spec;
  const { args, env, ...container } = containers[0];
  return new Map([
    ...under('spec', {
      ...set,
      'updateStrategy.type': updateStrategy.type,
      'updateStrategy.rollingUpdate.partition': updateStrategy.rollingUpdate.partition,
    }),
    ...under('template', pod),
    ...under('template.annotations', template.metadata.annotations ?? {}),
    ...under('container', container),
    ...under('env', Object.fromEntries(env.map(({ name, value, valueFrom }) => [name, value ?? valueFrom]))),
    ...under('args', flagsOf(args)),
  ]);
}

const documented = new Map([
  ...under('spec', documentedSet),
  ...under('template', documentedTemplate),
  ...under('template.annotations', { serviceName: 'etcd' }),
  ...under('container', documentedContainer),
  ...under('env', documentedEnvironment),
  ...under('args', flagsOf(documentedArguments)),
]);

const text = `apiVersion: keelson.dev/v1alpha1
kind: EtcdCluster
metadata: { name: etcd, namespace: default }
spec: { version: v3.6.8, storage: { size: 8Gi } }
`;

function objects(): KubeObject[] {
  const parsed = parseEtcdCluster(text, 'etcd.yaml');
  if (!parsed.ok) throw new Error('the example is wrong');
  return etcdSetObjects(parsed.config);
}

it('the Service is the documented one', () => {
  const service = objects().find(({ kind }) => kind === 'Service');
  expect(service?.spec).toEqual(documentedService);
});

it('each difference between the StatefulSet and the documented one has a reason', () => {
  const set = objects().find(({ kind }) => kind === 'StatefulSet');
  const ours = ourFields(set as unknown as Ours);
  const fields = [...new Set([...ours.keys(), ...documented.keys()])];
  const differences = fields.filter(
    (field) => JSON.stringify(ours.get(field)) !== JSON.stringify(documented.get(field)),
  );
  expect(differences.map((field) => `StatefulSet ${field}`).toSorted()).toEqual(Object.keys(REASONS).toSorted());
});
