import { posix } from 'node:path';
import { paths } from '../desired/paths.ts';
import type { StaticPod } from '../facts/survey/cluster.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { urlHost } from '../model/ip.ts';
import { at } from '../render/fields.ts';
import type { NameValue } from '../render/kubeadm-config.ts';

// This file lists what kubeadm writes into a static pod's manifest for a given ClusterConfiguration (v1beta1 or later). Source:
// cmd/kubeadm/app/phases/{controlplane,etcd} of 1.36. Flags that only older kubeadm versions wrote are listed too. An upgrade removes them on purpose, so they
// must not be reported as settings that the user would lose.

const SECTIONS = {
  'kube-apiserver': ['apiServer'],
  'kube-controller-manager': ['controllerManager'],
  'kube-scheduler': ['scheduler'],
  etcd: ['etcd', 'local'],
} as const;

export function mapsIn(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.filter(isMap) : [];
}

export function sectionOf(config: Fields, pod: StaticPod, field: string): unknown {
  return at(config, [...SECTIONS[pod], field]);
}

/** Returns a component's `extraArgs`. They are a map up to v1beta3, and a list in v1beta4. */
export function extraArgsIn(config: Fields, pod: StaticPod): readonly NameValue[] {
  const given = sectionOf(config, pod, 'extraArgs');
  const pairs = isMap(given) ? Object.entries(given) : mapsIn(given).map(({ name, value }) => [name, value]);
  return pairs.map(([name, value]) => ({ name: String(name), value: textOf(value) }));
}

function textAt(config: Fields, ...path: readonly string[]): string | undefined {
  return textOf(at(config, path)) || undefined;
}

/** Formats a configuration value as the value of a command-line flag. A list is joined by commas, and a missing value becomes the empty string. */
export function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join();
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

function directoriesOf(config: Fields): { pki: string; data: string } {
  return {
    pki: posix.join(textAt(config, 'certificatesDir') ?? paths.pkiDirectory, '.'),
    data: textAt(config, 'etcd', 'local', 'dataDir') ?? '/var/lib/etcd',
  };
}

/** Stands for a value that kubeadm takes from the machine or from the running cluster. */
export const ANY = Symbol('any value');

type Flags = Readonly<Record<string, string | typeof ANY | undefined>>;

/** Returns the flags that kubeadm gives a static pod without any `extraArgs`. `address` is the machine's advertise address. */
export function ownFlags(config: Fields, pod: StaticPod, address: string): Flags {
  const { pki, data } = directoriesOf(config);
  const [host, local] = [urlHost(address), address.includes(':') ? '[::1]' : '127.0.0.1'];
  if (pod === 'kube-apiserver') return serverFlags(config, pki, local);
  if (pod === 'etcd')
    return {
      name: ANY,
      'initial-cluster': ANY,
      'initial-cluster-state': ANY,
      'listen-client-urls': `https://${local}:2379,https://${host}:2379`,
      'advertise-client-urls': `https://${host}:2379`,
      'listen-peer-urls': `https://${host}:2380`,
      'initial-advertise-peer-urls': `https://${host}:2380`,
      'listen-metrics-urls': `http://${local}:2381`,
      'data-dir': data,
      'cert-file': `${pki}/etcd/server.crt`,
      'key-file': `${pki}/etcd/server.key`,
      'trusted-ca-file': `${pki}/etcd/ca.crt`,
      'client-cert-auth': 'true',
      'peer-cert-file': `${pki}/etcd/peer.crt`,
      'peer-key-file': `${pki}/etcd/peer.key`,
      'peer-trusted-ca-file': `${pki}/etcd/ca.crt`,
      'peer-client-cert-auth': 'true',
      'snapshot-count': '10000',
      'feature-gates': 'InitialCorruptCheck=true',
      'watch-progress-notify-interval': '5s',
      'experimental-initial-corrupt-check': 'true',
      'experimental-watch-progress-notify-interval': '5s',
    };
  const kubeconfig = `/etc/kubernetes/${pod.slice('kube-'.length)}.conf`;
  const common = {
    'bind-address': '127.0.0.1',
    'leader-elect': 'true',
    kubeconfig,
    'authentication-kubeconfig': kubeconfig,
    'authorization-kubeconfig': kubeconfig,
    address: '127.0.0.1',
    port: '0',
  };
  if (pod === 'kube-scheduler') return common;
  const pods = textAt(config, 'networking', 'podSubnet');
  return {
    ...common,
    'client-ca-file': `${pki}/ca.crt`,
    'root-ca-file': `${pki}/ca.crt`,
    'requestheader-client-ca-file': `${pki}/front-proxy-ca.crt`,
    'service-account-private-key-file': `${pki}/sa.key`,
    'cluster-signing-cert-file': `${pki}/ca.crt`,
    'cluster-signing-key-file': `${pki}/ca.key`,
    'use-service-account-credentials': 'true',
    controllers: '*,bootstrapsigner,tokencleaner',
    'cluster-name': textAt(config, 'clusterName') ?? 'kubernetes',
    'allocate-node-cidrs': pods && 'true',
    'cluster-cidr': pods,
    'service-cluster-ip-range': pods && textAt(config, 'networking', 'serviceSubnet'),
    'node-cidr-mask-size': '24',
  };
}

function serverFlags(config: Fields, pki: string, local: string): Flags {
  const external = (field: string) => textAt(config, 'etcd', 'external', field);
  const advertised = extraArgsIn(config, 'etcd').findLast(({ name }) => name === 'advertise-client-urls')?.value;
  return {
    'advertise-address': ANY,
    'secure-port': ANY,
    'insecure-port': '0',
    'allow-privileged': 'true',
    'authorization-mode': 'Node,RBAC',
    'enable-admission-plugins': 'NodeRestriction',
    'enable-bootstrap-token-auth': 'true',
    'service-cluster-ip-range': textAt(config, 'networking', 'serviceSubnet') ?? '10.96.0.0/12',
    'service-account-issuer': `https://kubernetes.default.svc.${textAt(config, 'networking', 'dnsDomain') ?? 'cluster.local'}`,
    'service-account-key-file': `${pki}/sa.pub`,
    'service-account-signing-key-file': `${pki}/sa.key`,
    'client-ca-file': `${pki}/ca.crt`,
    'tls-cert-file': `${pki}/apiserver.crt`,
    'tls-private-key-file': `${pki}/apiserver.key`,
    'kubelet-client-certificate': `${pki}/apiserver-kubelet-client.crt`,
    'kubelet-client-key': `${pki}/apiserver-kubelet-client.key`,
    'kubelet-preferred-address-types': 'InternalIP,ExternalIP,Hostname',
    'requestheader-username-headers': 'X-Remote-User',
    'requestheader-group-headers': 'X-Remote-Group',
    'requestheader-extra-headers-prefix': 'X-Remote-Extra-',
    'requestheader-client-ca-file': `${pki}/front-proxy-ca.crt`,
    'requestheader-allowed-names': 'front-proxy-client',
    'proxy-client-cert-file': `${pki}/front-proxy-client.crt`,
    'proxy-client-key-file': `${pki}/front-proxy-client.key`,
    'etcd-servers': external('endpoints') ?? advertised ?? `https://${local}:2379`,
    'etcd-cafile': external('caFile') ?? `${pki}/etcd/ca.crt`,
    'etcd-certfile': external('certFile') ?? `${pki}/apiserver-etcd-client.crt`,
    'etcd-keyfile': external('keyFile') ?? `${pki}/apiserver-etcd-client.key`,
  };
}

const SYSTEM_MOUNT =
  /^(?:\/etc\/(?:ssl\/certs|pki(?:\/ca-trust|\/tls\/certs)?|kubernetes\/(?:controller-manager|scheduler)\.conf)|.*\/ca-certificates|.*\/volume\/exec)$/;

/** Whether kubeadm mounts this path of the machine at this path of the container. */
export function isMounted(config: Fields, pod: StaticPod, hostPath: string, mountPath: string): boolean {
  const isSame = (a: unknown, b: string): boolean => posix.join(String(a), '.') === posix.join(b, '.');
  const extra = mapsIn(sectionOf(config, pod, 'extraVolumes'));
  if (extra.some((one) => isSame(one.hostPath, hostPath) && isSame(one.mountPath, mountPath))) return true;
  const { pki, data } = directoriesOf(config);
  const ofEtcd = ['caFile', 'certFile', 'keyFile'].flatMap((field) => textAt(config, 'etcd', 'external', field) ?? []);
  const own = pod === 'etcd' ? [data, `${pki}/etcd`] : [pki, ...ofEtcd.map((file) => posix.dirname(file))];
  return isSame(hostPath, mountPath) && (own.some((path) => isSame(path, hostPath)) || SYSTEM_MOUNT.test(hostPath));
}

/** The resources that kubeadm gives its add-ons. Source: cmd/kubeadm/app/phases/addons. */
export const addonResources = {
  coredns: { limits: { memory: '170Mi' }, requests: { cpu: '100m', memory: '70Mi' } },
  'kube-proxy': {},
} as const;

export const ownRequests: Readonly<Record<StaticPod, Fields>> = {
  'kube-apiserver': { cpu: '250m' },
  'kube-controller-manager': { cpu: '200m' },
  'kube-scheduler': { cpu: '100m' },
  etcd: { cpu: '100m', memory: '100Mi', 'ephemeral-storage': '100Mi' },
};

/** The values that kubeadm sets in each probe. A field has several values if kubeadm's versions differ. */
export const ownProbes: Readonly<Record<string, Readonly<Record<string, readonly number[]>>>> = {
  livenessProbe: { failureThreshold: [8], initialDelaySeconds: [10, 15], periodSeconds: [10], timeoutSeconds: [15] },
  readinessProbe: { failureThreshold: [3], initialDelaySeconds: [0], periodSeconds: [1], timeoutSeconds: [15] },
  startupProbe: { failureThreshold: [24], initialDelaySeconds: [10], periodSeconds: [10], timeoutSeconds: [15] },
};

/** The fields of the pod and of its container that kubeadm writes, besides the probes. */
export const ownFields = {
  pod: ['containers', 'hostNetwork', 'priority', 'priorityClassName', 'securityContext', 'volumes'],
  container: ['name', 'image', 'imagePullPolicy', 'command', 'args', 'env', 'ports', 'resources', 'volumeMounts'],
  marks: /^(?:component|tier|kubeadm\.kubernetes\.io\/.*|scheduler\.alpha\.kubernetes\.io\/critical-pod)$/,
};
