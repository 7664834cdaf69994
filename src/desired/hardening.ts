import { entriesOf } from '../config/extra-args.ts';
import type { ControlPlaneComponentName } from '../config/fields/reserved-arguments.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { NameValue } from '../render/kubeadm-config.ts';
import { type ServingConfig, signsKubelets } from './kubelet-serving.ts';
import { paths } from './paths.ts';

// The settings of `spec.hardening`. docs/guides/cis.md lists the CIS checks they pass. A change here restarts the components of every hardened cluster.

/** The TLS 1.2 suites with forward secrecy and authenticated encryption, for ECDSA and RSA keys. HTTP/2 requires one with AES_128_GCM. */
const CIPHER_SUITES = ['ECDSA', 'RSA'].flatMap((key) =>
  ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'].map(
    (cipher) => `TLS_ECDHE_${key}_WITH_${cipher}`,
  ),
);

export const KUBELET_CA_FLAG = 'kubelet-certificate-authority';

/** The kubelet's unit and drop-in, where Kubernetes' packages install them. */
export const packagedKubeletUnits = [
  '/usr/lib/systemd/system/kubelet.service',
  '/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf',
];

/** Whether `spec.hardening` makes the API servers verify the kubelets' serving certificates. */
export function verifiesKubelets(config: ServingConfig): boolean {
  return config.spec.hardening !== undefined && signsKubelets(config);
}

/** Returns the arguments that `spec.hardening` adds to a component. An argument in cluster.yaml takes precedence. */
export function hardeningArguments(
  config: ClusterConfig,
  of: ControlPlaneComponentName,
  host?: string,
): readonly NameValue[] {
  const { hardening, audit } = config.spec;
  if (hardening === undefined) return [];
  const ofComponent = {
    apiServer: {
      'tls-cipher-suites': CIPHER_SUITES.join(','),
      ...(verifiesKubelets(config) && { [KUBELET_CA_FLAG]: paths.kubernetesCa }),
      ...(audit !== undefined && { 'audit-log-maxage': '366' }),
    },
    controllerManager: { 'terminated-pod-gc-threshold': '12500' },
    scheduler: {},
  }[of];
  const own = new Set(entriesOf(config, of, host).map(({ name }) => name));
  return Object.entries({ profiling: 'false', ...ofComponent }).flatMap(([name, value]) =>
    own.has(name) ? [] : [{ name, value }],
  );
}

/** Returns the KubeletConfiguration fields for nodes: those of `spec.kubelet`, and those that `spec.hardening` adds. */
export function nodeKubeletSettings({ spec }: ClusterConfig): ClusterConfig['spec']['kubelet'] {
  return spec.hardening === undefined ? spec.kubelet : { tlsCipherSuites: CIPHER_SUITES, ...spec.kubelet };
}
