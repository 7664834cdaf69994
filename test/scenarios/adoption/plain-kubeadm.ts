import type { ClusterConfig } from '../../../src/config/schema.ts';
import { paths } from '../../../src/desired/paths.ts';
import { Secret } from '../../../src/model/secret.ts';
import type { LeafSpec } from '../../../src/ports/issuer.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { ClusterDocument } from '../../../src/testing/sim/kubeadm-config.ts';
import { sinceBeginOf } from '../../../src/testing/sim/kubeadm-signing.ts';
import { kubeconfigText } from '../../../src/testing/sim/kubelet.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';

const PKI = paths.pkiDirectory;

/** Returns the ClusterConfiguration that `kubeadm init` stores for these machines, when it gets only an endpoint, a pod subnet and the key type. */
export function plainClusterConfiguration({ spec }: ClusterConfig): ClusterDocument {
  const addresses = (role: string) => spec.hosts.filter(({ roles }) => roles[0] === role).map(({ address }) => address);
  const external = {
    caFile: `${PKI}/etcd/ca.crt`,
    certFile: `${PKI}/apiserver-etcd-client.crt`,
    endpoints: addresses('etcd').map((address) => `https://${address}:2379`),
    keyFile: `${PKI}/apiserver-etcd-client.key`,
  };
  const endpoint = addresses('control-plane').length > 1 ? spec.controlPlane?.endpoint : undefined;
  const stored = {
    apiServer: {},
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    caCertificateValidityPeriod: '87600h0m0s',
    certificateValidityPeriod: '8760h0m0s',
    certificatesDir: PKI,
    clusterName: 'kubernetes',
    ...(endpoint !== undefined && { controlPlaneEndpoint: endpoint }),
    controllerManager: {},
    dns: {},
    encryptionAlgorithm: 'ECDSA-P256',
    etcd: external.endpoints.length > 0 ? { external } : { local: { dataDir: '/var/lib/etcd' } },
    imageRepository: 'registry.k8s.io',
    kind: 'ClusterConfiguration' as const,
    kubernetesVersion: spec.kubernetesVersion,
    networking: { dnsDomain: 'cluster.local', podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/12' },
    proxy: {},
    scheduler: {},
  };
  return stored;
}

/** The KubeletConfiguration that `kubeadm init` stores by default. Only some of its empty durations are listed. */
export const plainKubeletConfiguration = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  authentication: {
    anonymous: { enabled: false },
    webhook: { cacheTTL: '0s', enabled: true },
    x509: { clientCAFile: paths.kubernetesCa },
  },
  authorization: { mode: 'Webhook', webhook: { cacheAuthorizedTTL: '0s', cacheUnauthorizedTTL: '0s' } },
  cgroupDriver: 'systemd',
  clusterDNS: ['10.96.0.10'],
  clusterDomain: 'cluster.local',
  containerRuntimeEndpoint: '',
  cpuManagerReconcilePeriod: '0s',
  crashLoopBackOff: {},
  healthzBindAddress: '127.0.0.1',
  healthzPort: 10248,
  kind: 'KubeletConfiguration',
  logging: { flushFrequency: 0, options: { json: { infoBufferSize: '0' } }, verbosity: 0 },
  memorySwap: {},
  rotateCertificates: true,
  shutdownGracePeriod: '0s',
  staticPodPath: paths.manifestDirectory,
};

/**
 * Gives a control plane real certificates with kubeadm's names, and kubeconfigs with their keys. The simulated kubeadm writes only placeholders, which a survey
 * cannot read. `sans` are further names of the API server.
 */
export async function issueAsKubeadm(
  sim: SimCluster,
  machine: SimMachine,
  endpoint: string | undefined,
  sans: readonly string[] = [],
): Promise<void> {
  const text = (path: string): string => machine.files.get(path)?.content ?? '';
  const put = (path: string, content: string, mode: string) =>
    machine.putFile(path, content, mode, sim.clock.wallMs() / 1000);
  const issue = async (ca: string, names: Pick<LeafSpec, 'commonName'> & Partial<LeafSpec>) => {
    const usual = { ekus: ['clientAuth'], dns: [], ips: [], algorithm: 'ecdsa-p256' } as const;
    const authority = { certificate: text(`${PKI}/${ca}.crt`), key: new Secret(text(`${PKI}/${ca}.key`)) };
    const pair = await sim.issuer.issue({ ...usual, validitySeconds: 365 * 86_400, ...names }, authority);
    sim.pairs.set(pair.certificate, Secret.valueOf(pair.key));
    return [pair.certificate, Secret.valueOf(pair.key)] as const;
  };
  const service = ['', '.default', '.default.svc', '.default.svc.cluster.local'].map((end) => `kubernetes${end}`);
  const server = {
    commonName: 'kube-apiserver',
    ekus: ['serverAuth'],
    dns: [machine.id, ...service, ...sans],
    ips: ['10.96.0.1', machine.address, ...(endpoint?.split(':').slice(0, 1) ?? [])],
  } as const;
  for (const [file, ca, names] of [
    ['apiserver', 'ca', server],
    ['apiserver-kubelet-client', 'ca', { commonName: 'kube-apiserver-kubelet-client' }],
    ['front-proxy-client', 'front-proxy-ca', { commonName: 'front-proxy-client' }],
  ] as const) {
    const [certificate, key] = await issue(ca, names);
    put(`${PKI}/${file}.crt`, certificate, '644');
    put(`${PKI}/${file}.key`, key, '600');
  }
  const backdateSeconds = sinceBeginOf(text(paths.kubernetesCa), sim.clock.wallMs());
  const local = `${machine.address}:6443`;
  for (const [file, commonName, to] of [
    ['admin', 'kubernetes-admin', endpoint ?? local],
    ...(machine.id === 'cp-0' ? [['super-admin', 'kubernetes-super-admin', endpoint ?? local] as const] : []),
    ['controller-manager', 'system:kube-controller-manager', local],
    ['scheduler', 'system:kube-scheduler', local],
  ] as const) {
    const [certificate, key] = await issue('ca', { commonName, backdateSeconds });
    const user = `  user:\n    client-key-data: ${btoa(key)}\n    client-certificate-data: ${btoa(certificate)}\n`;
    put(`/etc/kubernetes/${file}.conf`, `${kubeconfigText(commonName, to, text(paths.kubernetesCa))}${user}`, '600');
  }
}
