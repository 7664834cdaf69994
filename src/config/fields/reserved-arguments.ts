import { namesOneOf } from './reserved-flags.ts';

export const controlPlaneComponents = ['apiServer', 'controllerManager', 'scheduler'] as const;
export type ControlPlaneComponentName = (typeof controlPlaneComponents)[number];

interface ReservedArguments {
  of: readonly ControlPlaneComponentName[];
  /** The names of flags. A name that ends in `*` means all flags that begin with it. */
  flags: readonly string[];
  /** The flags among these that cluster.yaml may set. */
  except?: readonly string[];
  action: string;
}

const led = ['controllerManager', 'scheduler'] as const;

/**
 * Flags of control plane components that cluster.yaml cannot set, because kubeadm and keelson depend on them. Values that would disable a protection are
 * checked in rules/component-arguments.ts. https://github.com/kubernetes/kubernetes/blob/v1.36.3/cmd/kubeadm/app/phases/controlplane/manifests.go
 */
export const reservedArguments: readonly ReservedArguments[] = [
  {
    of: ['apiServer'],
    flags: ['advertise-address', 'secure-port'],
    action: 'use spec.controlPlane.apiServerPort and the address of the host',
  },
  { of: led, flags: ['secure-port'], action: 'remove it; kubeadm’s probes ask the usual port' },
  {
    of: ['apiServer'],
    flags: ['etcd-*'],
    except: [
      'etcd-compaction-interval',
      'etcd-count-metric-poll-period',
      'etcd-db-metric-poll-interval',
      'etcd-healthcheck-timeout',
      'etcd-readycheck-timeout',
    ],
    action: 'remove it; keelson knows from spec.etcd and the hosts where etcd runs',
  },
  {
    of: controlPlaneComponents,
    flags: [
      'client-ca-file',
      'cert-dir',
      'tls-cert-file',
      'tls-private-key-file',
      'kubelet-client-*',
      'proxy-client-*',
      'requestheader-client-ca-file',
      'service-account-signing-key-file',
      'service-account-private-key-file',
      'cluster-signing-cert-file',
      'cluster-signing-key-file',
      'root-ca-file',
      'kubeconfig',
      'authentication-kubeconfig',
      'authorization-kubeconfig',
    ],
    action: 'remove it; keys and certificates are where kubeadm puts them',
  },
  { of: ['apiServer'], flags: ['service-cluster-ip-range'], action: 'use spec.network.serviceSubnet' },
  { of: ['apiServer'], flags: ['insecure-*'], action: 'remove it; every port is served with TLS' },
  { of: ['apiServer'], flags: ['enable-bootstrap-token-auth'], action: 'remove it; machines join with tokens' },
  {
    of: led,
    flags: ['leader-elect', 'leader-elect-resource-*'],
    action: 'remove it; only one instance may be active, and keelson finds that leader by the name of its lease',
  },
  { of: led, flags: ['master'], action: 'remove it; each asks the API server of its own machine' },
  {
    of: controlPlaneComponents,
    flags: ['help', 'version', 'h', 'write-config-to'],
    action: 'remove it; with this flag the program only prints something and exits',
  },
];

/** Returns the advice for a reserved flag of a component; undefined when cluster.yaml may set the flag. The comparison ignores dashes, blanks and capitals. */
export function reservedArgument(component: ControlPlaneComponentName, name: string): string | undefined {
  return reservedArguments.find(
    ({ of, flags, except = [] }) => of.includes(component) && namesOneOf(name, flags) && !except.includes(name),
  )?.action;
}
