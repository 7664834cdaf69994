import { stringify } from 'yaml';
import { urlHost } from '../../model/ip.ts';
import type { HostPathMount } from '../../render/kubeadm-cluster.ts';
import type { ClusterDocument } from './kubeadm-config.ts';

// The manifests of the control plane, with all flags and volumes. Source: cmd/kubeadm/app/phases/controlplane.

const PKI = '/etc/kubernetes/pki';

type Flags = Readonly<Record<string, string | number | undefined>>;

interface Defaults {
  flags: Flags;
  cpu: string;
  mounts: readonly HostPathMount[];
}

export interface LocalServer {
  address: string;
  port: number;
}

const mount = (name: string, path: string, pathType = 'DirectoryOrCreate'): HostPathMount => ({
  name,
  hostPath: path,
  mountPath: path,
  readOnly: true,
  pathType,
});
const CERTIFICATES = [mount('ca-certs', '/etc/ssl/certs'), mount('k8s-certs', PKI)];

function apiServer({ etcd, networking, apiServer: own }: ClusterDocument, { address, port }: LocalServer): Defaults {
  const isStructured = own?.extraArgs?.some(({ name }) => name === 'authorization-config') === true;
  const flags = {
    'advertise-address': address,
    'allow-privileged': 'true',
    'authorization-mode': isStructured ? undefined : 'Node,RBAC',
    'client-ca-file': `${PKI}/ca.crt`,
    'enable-admission-plugins': 'NodeRestriction',
    'enable-bootstrap-token-auth': 'true',
    'etcd-cafile': etcd?.external?.caFile ?? `${PKI}/etcd/ca.crt`,
    'etcd-certfile': etcd?.external?.certFile ?? `${PKI}/apiserver-etcd-client.crt`,
    'etcd-keyfile': etcd?.external?.keyFile ?? `${PKI}/apiserver-etcd-client.key`,
    'etcd-servers': etcd?.external?.endpoints.join(',') ?? 'https://127.0.0.1:2379',
    'kubelet-client-certificate': `${PKI}/apiserver-kubelet-client.crt`,
    'kubelet-client-key': `${PKI}/apiserver-kubelet-client.key`,
    'kubelet-preferred-address-types': 'InternalIP,ExternalIP,Hostname',
    'proxy-client-cert-file': `${PKI}/front-proxy-client.crt`,
    'proxy-client-key-file': `${PKI}/front-proxy-client.key`,
    'requestheader-allowed-names': 'front-proxy-client',
    'requestheader-client-ca-file': `${PKI}/front-proxy-ca.crt`,
    'requestheader-extra-headers-prefix': 'X-Remote-Extra-',
    'requestheader-group-headers': 'X-Remote-Group',
    'requestheader-username-headers': 'X-Remote-User',
    'secure-port': port,
    'service-account-issuer': `https://kubernetes.default.svc.${networking?.dnsDomain ?? 'cluster.local'}`,
    'service-account-key-file': `${PKI}/sa.pub`,
    'service-account-signing-key-file': `${PKI}/sa.key`,
    'service-cluster-ip-range': networking?.serviceSubnet ?? '10.96.0.0/12',
    'tls-cert-file': `${PKI}/apiserver.crt`,
    'tls-private-key-file': `${PKI}/apiserver.key`,
  };
  return { flags, cpu: '250m', mounts: CERTIFICATES };
}

function client(kubeconfig: string): Flags {
  return {
    'authentication-kubeconfig': kubeconfig,
    'authorization-kubeconfig': kubeconfig,
    'bind-address': '127.0.0.1',
    kubeconfig,
    'leader-elect': 'true',
  };
}

function controllerManager({ networking, clusterName = 'kubernetes' }: ClusterDocument): Defaults {
  const kubeconfig = '/etc/kubernetes/controller-manager.conf';
  const { podSubnet, serviceSubnet = '10.96.0.0/12' } = networking ?? {};
  const flags = {
    ...client(kubeconfig),
    'client-ca-file': `${PKI}/ca.crt`,
    'cluster-name': clusterName,
    'cluster-signing-cert-file': `${PKI}/ca.crt`,
    'cluster-signing-key-file': `${PKI}/ca.key`,
    controllers: '*,bootstrapsigner,tokencleaner',
    'requestheader-client-ca-file': `${PKI}/front-proxy-ca.crt`,
    'root-ca-file': `${PKI}/ca.crt`,
    'service-account-private-key-file': `${PKI}/sa.key`,
    'use-service-account-credentials': 'true',
    ...(podSubnet !== undefined && {
      'allocate-node-cidrs': 'true',
      'cluster-cidr': podSubnet,
      'service-cluster-ip-range': serviceSubnet,
    }),
  };
  return { flags, cpu: '200m', mounts: [...CERTIFICATES, mount('kubeconfig', kubeconfig, 'FileOrCreate')] };
}

function scheduler(): Defaults {
  const kubeconfig = '/etc/kubernetes/scheduler.conf';
  return { flags: client(kubeconfig), cpu: '100m', mounts: [mount('kubeconfig', kubeconfig, 'FileOrCreate')] };
}

/** Returns a component's manifest as kubeadm writes it, except for its probes. */
export function wholeManifest(name: string, cluster: ClusterDocument, server: LocalServer): string {
  const isServer = name === 'kube-apiserver';
  const [{ flags, cpu, mounts }, { extraArgs = [], extraVolumes = [] } = {}] = isServer
    ? [apiServer(cluster, server), cluster.apiServer]
    : name === 'kube-scheduler'
      ? [scheduler(), cluster.scheduler]
      : [controllerManager(cluster), cluster.controllerManager];
  const kept = Object.entries(flags)
    .filter(([flag, value]) => value !== undefined && !extraArgs.some((extra) => extra.name === flag))
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  const given = [...kept, ...extraArgs.map((extra) => [extra.name, extra.value])];
  const all = [...new Map([...mounts, ...extraVolumes].map((one) => [one.name, one])).values()].toSorted((a, b) =>
    a.name < b.name ? -1 : 1,
  );
  const container = {
    command: [name, ...given.map(([flag, value]) => `--${flag}=${value}`)],
    image: `${cluster.imageRepository ?? 'registry.k8s.io'}/${name}:${cluster.kubernetesVersion ?? ''}`,
    imagePullPolicy: 'IfNotPresent',
    name,
    resources: { requests: { cpu } },
    volumeMounts: all.map((one) => ({ mountPath: one.mountPath, name: one.name, readOnly: one.readOnly || undefined })),
  };
  const endpoint = `${urlHost(server.address)}:${server.port}`;
  const metadata = {
    ...(isServer && { annotations: { 'kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint': endpoint } }),
    labels: { component: name, tier: 'control-plane' },
    name,
    namespace: 'kube-system',
  };
  const spec = {
    containers: [container],
    hostNetwork: true,
    priorityClassName: 'system-node-critical',
    volumes: all.map((one) => ({ hostPath: { path: one.hostPath, type: one.pathType ?? '' }, name: one.name })),
  };
  return stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec, status: {} }, { lineWidth: 0, indentSeq: false });
}
