import { MARK } from '../model/mark.ts';
import { merge } from './merge.ts';
import { yamlText } from './yaml.ts';

export interface EtcdKubeletConfig {
  cgroupDriver: 'systemd' | 'cgroupfs';
  /** The socket of the container runtime, such as `unix:///run/containerd/containerd.sock`. */
  criEndpoint: string;
  /** Any fields of KubeletConfiguration, merged over keelson's defaults. */
  overrides: Readonly<Record<string, unknown>>;
}

/**
 * Returns the KubeletConfiguration for a machine whose kubelet only runs static pods. This kubelet accepts connections only from the machine itself. It does
 * not check permissions with an API server, because there is none. Source: "Set up a High Availability etcd Cluster with kubeadm", step 1.
 */
export function etcdKubeletConfig(config: EtcdKubeletConfig): string {
  const { cgroupDriver, criEndpoint, overrides } = config;
  const known = rendered.get(overrides) ?? new Map<string, string>();
  rendered.set(overrides, known);
  const key = `${cgroupDriver} ${criEndpoint}`;
  const text = known.get(key) ?? render(config);
  known.set(key, text);
  return text;
}

/**
 * A cache of the rendered texts, keyed by the `overrides` object. Every check of the file needs the text, and rendering YAML is the most expensive part of a
 * check.
 */
const rendered = new WeakMap<EtcdKubeletConfig['overrides'], Map<string, string>>();

function render(config: EtcdKubeletConfig): string {
  const ours = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    address: '127.0.0.1',
    authentication: { anonymous: { enabled: false }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    cgroupDriver: config.cgroupDriver,
    containerRuntimeEndpoint: config.criEndpoint,
    staticPodPath: '/etc/kubernetes/manifests',
    readOnlyPort: 0,
  };
  return `${MARK}\n${yamlText(merge(ours, config.overrides))}`;
}
