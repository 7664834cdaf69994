import { parse, parseAllDocuments, stringify } from 'yaml';
import { urlHost } from '../../model/ip.ts';
import { memoize } from '../../model/memoize.ts';
import { flagsOf } from './bootstrap.ts';
import type { KubeadmDocument } from './kubeadm-config.ts';
import { jsonPatched, strategicallyPatched } from './merge-patch.ts';

/**
 * Returns the etcd static pod that kubeadm would generate from a configuration. `etcdTag` is that kubeadm's default tag for the etcd image. The contract tests
 * compare the result with the output of the real kubeadm.
 */
export function simulateKubeadm(config: string, etcdTag: string): string {
  return makeManifest(`${etcdTag}\n${config}`);
}

const makeManifest = memoize((text): string => {
  const end = text.indexOf('\n');
  const [etcdTag, config] = [text.slice(0, end), text.slice(end + 1)];
  const documents = parseAllDocuments(config).map((d) => d.toJS() as KubeadmDocument);
  const init = documents.find((d) => d.kind === 'InitConfiguration');
  const address = init?.localAPIEndpoint?.advertiseAddress ?? '';
  const name = init?.nodeRegistration?.name ?? '';
  const cluster = documents.find((d) => d.kind === 'ClusterConfiguration');
  const local = cluster?.etcd?.local;
  const { extraArgs: extra = [], dataDir = '/var/lib/etcd' } = local ?? {};
  const ipv6 = address.includes(':');
  const host = urlHost(address);
  const loopback = ipv6 ? '[::1]' : '127.0.0.1';
  const defaults: [string, string][] = [
    ['advertise-client-urls', `https://${host}:2379`],
    ['cert-file', '/etc/kubernetes/pki/etcd/server.crt'],
    ['client-cert-auth', 'true'],
    ['data-dir', dataDir],
    ['feature-gates', 'InitialCorruptCheck=true'],
    ['initial-advertise-peer-urls', `https://${host}:2380`],
    ['initial-cluster', `${name}=https://${host}:2380`],
    ['key-file', '/etc/kubernetes/pki/etcd/server.key'],
    ['listen-client-urls', `https://${loopback}:2379,https://${host}:2379`],
    ['listen-metrics-urls', `http://${loopback}:2381`],
    ['listen-peer-urls', `https://${host}:2380`],
    ['name', name],
    ['peer-cert-file', '/etc/kubernetes/pki/etcd/peer.crt'],
    ['peer-client-cert-auth', 'true'],
    ['peer-key-file', '/etc/kubernetes/pki/etcd/peer.key'],
    ['peer-trusted-ca-file', '/etc/kubernetes/pki/etcd/ca.crt'],
    ['snapshot-count', '10000'],
    ['trusted-ca-file', '/etc/kubernetes/pki/etcd/ca.crt'],
    ['watch-progress-notify-interval', '5s'],
  ];
  const overridden = new Set(extra.map((e) => e.name));
  const command = [
    'etcd',
    ...defaults.filter(([name]) => !overridden.has(name)).map(([name, value]) => `--${name}=${value}`),
    ...extra.map(({ name, value }) => `--${name}=${value}`),
  ];
  const metrics = new URL(flagsOf(command).get('listen-metrics-urls')?.split(',')[0] ?? '');
  const image = `${local?.imageRepository ?? cluster?.imageRepository ?? 'registry.k8s.io'}/etcd:${local?.imageTag ?? etcdTag}`;
  return stringify(pod(command, host, metrics, dataDir, image), { lineWidth: 0, indentSeq: false });
});

/** Returns the patches for one component. They are appended to the configuration as lines of the form `#patch NAME BASE64`. */
export function patchesOf(config: string, target: string): readonly string[] {
  const found = config.matchAll(/^#patch (\S+) (\S*)$/gm);
  return [...found].flatMap(([, name = '', text = '']) =>
    name.startsWith(target) ? [Buffer.from(text, 'base64').toString()] : [],
  );
}

/** Applies kubeadm patches to a manifest. Without `whole`, only their changes to `metadata` are simulated. */
export function patchedPod(manifest: string, patches: readonly string[], whole: boolean): string {
  const documents = patches
    .flatMap((text) => parseAllDocuments(text).map((document) => document.toJS() as { metadata?: object } | null))
    .map((patch) => (whole ? (patch ?? {}) : { metadata: patch?.metadata ?? {} }));
  if (documents.length === 0) return manifest;
  const merged = documents.reduce<unknown>(
    (made, patch) => (Array.isArray(patch) ? jsonPatched(made, patch) : strategicallyPatched(made, patch)),
    parse(manifest),
  );
  return stringify(merged, { lineWidth: 0, indentSeq: false });
}

function pod(command: readonly string[], host: string, metrics: URL, dataDir: string, image: string) {
  const probe = (path: string) => ({
    host: metrics.hostname.replace(/^\[|\]$/g, ''),
    path,
    port: 'probe-port',
    scheme: metrics.protocol === 'https:' ? 'HTTPS' : 'HTTP',
  });
  const times = { initialDelaySeconds: 10, periodSeconds: 10, timeoutSeconds: 15 };
  const patient = (failureThreshold: number, path: string) => ({ failureThreshold, httpGet: probe(path), ...times });
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      annotations: { 'kubeadm.kubernetes.io/etcd.advertise-client-urls': `https://${host}:2379` },
      labels: { component: 'etcd', tier: 'control-plane' },
      name: 'etcd',
      namespace: 'kube-system',
    },
    spec: {
      containers: [
        {
          command,
          image,
          imagePullPolicy: 'IfNotPresent',
          livenessProbe: patient(8, '/livez'),
          name: 'etcd',
          ports: [{ containerPort: Number(metrics.port), name: 'probe-port', protocol: 'TCP' }],
          readinessProbe: { failureThreshold: 3, httpGet: probe('/readyz'), periodSeconds: 1, timeoutSeconds: 15 },
          resources: { requests: { cpu: '100m', memory: '100Mi' } },
          startupProbe: patient(24, '/readyz'),
          volumeMounts: [
            { mountPath: dataDir, name: 'etcd-data' },
            { mountPath: '/etc/kubernetes/pki/etcd', name: 'etcd-certs' },
          ],
        },
      ],
      hostNetwork: true,
      priority: 2000001000,
      priorityClassName: 'system-node-critical',
      securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
      volumes: [
        { hostPath: { path: '/etc/kubernetes/pki/etcd', type: 'DirectoryOrCreate' }, name: 'etcd-certs' },
        { hostPath: { path: dataDir, type: 'DirectoryOrCreate' }, name: 'etcd-data' },
      ],
    },
    status: {},
  };
}
