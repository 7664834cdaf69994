import { parse } from 'yaml';
import { isMap } from '../model/fields.ts';
import { memoize } from '../model/memoize.ts';
import { at, type FieldPath, parsedFields, sameValue, withFields } from './fields.ts';
import { clusterConfiguration, type KubeadmCluster } from './kubeadm-cluster.ts';
import type { NameValue } from './kubeadm-config.ts';
import { yamlText } from './yaml.ts';

interface ClusterConfiguration {
  kind?: unknown;
  controlPlaneEndpoint?: unknown;
  networking?: { podSubnet?: unknown; serviceSubnet?: unknown; dnsDomain?: unknown };
  etcd?: { local?: { extraArgs?: readonly NameValue[] } };
}

const COMPONENTS = [['apiServer'], ['controllerManager'], ['scheduler'], ['etcd', 'local']] as const;

/**
 * Converts a ClusterConfiguration from v1beta3 to v1beta4, as `kubeadm config migrate` does, but keeps unknown fields. Text that is not v1beta3 is returned
 * unchanged. Source: cmd/kubeadm/app/apis/kubeadm/v1beta3/conversion.go.
 */
export function asV1beta4(text: string): string {
  const there = parsedFields(text);
  if (there?.apiVersion !== 'kubeadm.k8s.io/v1beta3') return text;
  const lists = COMPONENTS.flatMap((component) => {
    const path = [...component, 'extraArgs'];
    const flags = at(there, path);
    if (!isMap(flags)) return [];
    const names = Object.keys(flags).sort();
    return [{ path, wanted: names.map((name) => ({ name, value: flags[name] ?? '' })) }];
  });
  // In v1beta4 this timeout belongs to the InitConfiguration, which kubeadm does not store.
  const timeout = ['apiServer', 'timeoutForControlPlane'];
  return withFields(text, [
    { path: ['apiVersion'], wanted: 'kubeadm.k8s.io/v1beta4' },
    ...lists,
    ...(at(there, timeout) === undefined ? [] : [{ path: timeout, wanted: undefined }]),
  ]);
}

/**
 * Sets arguments of the local etcd in the ClusterConfiguration from the ConfigMap kube-system/kubeadm-config, and returns the new text. Each argument replaces
 * all existing ones of the same name. kubeadm generates etcd's manifest from this configuration whenever a control plane joins or is upgraded.
 *
 * keelson sets `initial-cluster-state: existing` in this way, so that a member that has lost its data does not start. By kubeadm's default, the first control
 * plane would instead start a second, empty cluster behind the same load balancer.
 */
export function withEtcdArguments(text: string, args: readonly NameValue[]): string {
  const config = parse(asV1beta4(text)) as ClusterConfiguration | null;
  const local = config?.etcd?.local;
  if (config?.kind !== 'ClusterConfiguration' || local === undefined) {
    throw new Error('this is no ClusterConfiguration with a local etcd');
  }
  const names = new Set(args.map((arg) => arg.name));
  const kept = (local.extraArgs ?? []).filter((arg) => !names.has(arg.name));
  const changed = { ...config, etcd: { ...config.etcd, local: { ...local, extraArgs: [...kept, ...args] } } };
  return yamlText(changed);
}

/** The fields that may change in an existing cluster. All other fields are fixed in its certificates, addresses or data. */
const changeable: readonly FieldPath[] = [
  ['kubernetesVersion'],
  ...['apiServer', 'controllerManager', 'scheduler'].flatMap((name) => [
    [name, 'extraArgs'],
    [name, 'extraVolumes'],
  ]),
  ['apiServer', 'certSANs'],
  ['featureGates'],
  ['certificateValidityPeriod'],
  ['caCertificateValidityPeriod'],
  ['etcd', 'local', 'dataDir'],
  ['etcd', 'local', 'extraArgs'],
  ['etcd', 'local', 'imageRepository'],
  ['etcd', 'local', 'imageTag'],
  ...['endpoints', 'caFile', 'certFile', 'keyFile'].map((name) => ['etcd', 'external', name]),
];

/**
 * Sets the changeable fields in the ClusterConfiguration from the ConfigMap kube-system/kubeadm-config, and returns the new text. The text is unchanged when it
 * is in v1beta4 and no field differs. Later joins and upgrades use this configuration.
 */
export function withSettings(stored: string, cluster: KubeadmCluster): string {
  const text = asV1beta4(stored);
  const there = parsedFields(text);
  if (there?.kind !== 'ClusterConfiguration') return text;
  const wanted = clusterConfiguration(cluster);
  const paths = changeable.filter((path) => path[0] !== 'etcd' || path[1] === cluster.etcd.is);
  // kubeadm refuses a configuration that has both a local and an external etcd, so a change between them replaces the whole section.
  const isOther = at(there, ['etcd', cluster.etcd.is === 'local' ? 'external' : 'local']) !== undefined;
  if (isOther) return withSettings(withFields(text, [{ path: ['etcd'], wanted: wanted.etcd }]), cluster);
  const different = paths.filter((path) => !sameSetting(at(there, path), at(wanted, path)));
  return withFields(
    text,
    different.map((path) => ({ path, wanted: at(wanted, path) })),
  );
}

/** Returns the value of one field in a configuration of kubeadm or of the kubelet. undefined when the field is missing. */
export function settingIn(text: string, path: FieldPath): unknown {
  return at(parsedFields(text), path);
}

/** Whether two settings are the same. An empty list equals a missing one. */
function sameSetting(a: unknown, b: unknown): boolean {
  return (isEmpty(a) && isEmpty(b)) || sameValue(a, b);
}

function isEmpty(value: unknown): boolean {
  return value === undefined || value === null || (typeof value === 'object' && Object.keys(value).length === 0);
}

export interface KubeadmNetworking {
  podSubnet?: string;
  serviceSubnet?: string;
  dnsDomain?: string;
  controlPlaneEndpoint?: string;
}

/** Returns the cluster's network settings. null when the text is not a ClusterConfiguration. */
export function kubeadmNetworking(text: string): KubeadmNetworking | null {
  const config = parsed(text);
  if (config?.kind !== 'ClusterConfiguration') return null;
  const { podSubnet, serviceSubnet, dnsDomain } = config.networking ?? {};
  const all = { podSubnet, serviceSubnet, dnsDomain, controlPlaneEndpoint: config.controlPlaneEndpoint };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => typeof value === 'string'));
}

const parsed = memoize((text): ClusterConfiguration | null => {
  try {
    return parse(text) as ClusterConfiguration | null;
  } catch {
    return null;
  }
}, 8);
