import { minorOf } from '../model/version.ts';
import { lockedIn } from './locked-gates.ts';

/** The changes in a minor version of Kubernetes. */
interface Minor {
  /** The day on which the project ends its support. Source: kubernetes.io/releases. */
  supportedUntil?: string;
  /** Flags that this version's kubelet refuses, but that an older kubeadm may have written for the kubelet. */
  goneKubeletFlags?: readonly string[];
  /** Feature gates, flags and APIs that this version has removed, grouped by kind. Its programs refuse them. */
  gone?: Partial<Readonly<Record<GoneKind, readonly string[]>>>;
  /** The etcd minor version that this version's kubeadm installs. Set only when it differs from that of the previous Kubernetes version. */
  ownEtcd?: string;
  /** The oldest etcd that accepts the arguments that this version's kubeadm writes. */
  etcd?: string;
  /** The oldest containerd with which this version's kubelet starts. */
  containerd?: string;
}

/**
 * The kinds of removed setting. `gate` is a feature gate of any component, and `kubeadm-gate` is a feature gate of kubeadm. `api` is an API version that
 * `--runtime-config` can enable.
 */
type GoneKind = 'gate' | 'kubeadm-gate' | 'kubelet-flag' | 'api';

/** A feature gate, flag or API that Kubernetes has removed. */
export interface Gone {
  kind: GoneKind;
  name: string;
  /** The first minor version in which it is removed. */
  since: number;
}

// `goneKubeletFlags` comes from Kubernetes' CHANGELOG-1.NN.md. kubeadm removes these flags only during the upgrade to exactly that minor version.
// `gone` comes from comparing these files of Kubernetes between the last releases of two minor versions:
// - feature gates: test/compatibility_lifecycle/reference/versioned_feature_list.yaml
// - kubeadm's feature gates: cmd/kubeadm/app/features/features.go
// - kubelet flags: cmd/kubelet/app/options
// - API versions: api/openapi-spec/v3
const minors: Readonly<Record<number, Minor>> = {
  33: { supportedUntil: '2026-06-28' },
  34: {
    ownEtcd: '3.6.0',
    supportedUntil: '2026-10-27',
    gone: {
      gate: [
        'DevicePluginCDIDevices',
        'ElasticIndexedJob',
        'LegacySidecarContainers',
        'PodDisruptionConditions',
        'StatefulSetStartOrdinal',
      ],
      'kubelet-flag': ['cloud-config', 'register-schedulable'],
    },
  },
  35: {
    supportedUntil: '2027-02-28',
    goneKubeletFlags: ['pod-infra-container-image'],
    gone: {
      gate: [
        'AllowServiceLBStatusOnNonLB',
        'ComponentSLIs',
        'CronJobsScheduledAnnotation',
        'LoadBalancerIPMode',
        'PodIndexLabel',
        'ProbeHostPodSecurityStandards',
        'SizeMemoryBackedVolumes',
        'StatefulSetAutoDeletePVC',
        'StrictCostEnforcementForVAP',
        'StrictCostEnforcementForWebhooks',
        'UserNamespacesPodSecurityStandards',
      ],
      'kubeadm-gate': ['WaitForAllControlPlaneComponents'],
      // An API server does not start when --runtime-config names a removed API version. Source: pkg/server/resourceconfig/helpers.go of k8s.io/apiserver.
      api: ['storage.k8s.io/v1alpha1', 'storagemigration.k8s.io/v1alpha1'],
    },
  },
  36: {
    supportedUntil: '2027-06-28',
    gone: {
      gate: [
        'CPUCFSQuotaPeriod',
        'CSIMigrationPortworx',
        'HonorPVReclaimPolicy',
        'InPlacePodVerticalScalingAllocatedStatus',
        'InTreePluginPortworxUnregister',
        'MemoryManager',
        'RuntimeClassInImageCriAPI',
        'ServiceTrafficDistribution',
        'StructuredAuthorizationConfiguration',
        'TopologyAwareHints',
        'WatchFromStorageWithoutResourceVersion',
      ],
      'kubeadm-gate': ['ControlPlaneKubeletLocalMode'],
      api: ['scheduling.k8s.io/v1alpha1'],
    },
    // Source: cmd/kubeadm/app/phases/etcd/local.go.
    etcd: '3.6.0',
  },
  // Source: ContainerRuntimeVersionCheck in cmd/kubeadm/app/preflight/checks.go of v1.36.
  37: { ownEtcd: '3.7.0', containerd: '2.0.0' },
};

/**
 * The first minor version whose programs check dependencies between feature gates. They exit at their start if an enabled gate depends on a disabled one. A run
 * with `--version` exits before this check. Source: component-base/featuregate.
 */
export const FIRST_WITH_GATE_DEPENDENCIES = 35;

/** The first minor version whose kubeadm keeps the runtime's socket in a file on the node, and not in the Node object. */
export const FIRST_WITH_LOCAL_SOCKET = 34;

/** Whether the programs of this version refuse a feature gate with this value, because the gate is removed or locked. */
export function isGateRefused(version: string, name: string, value: unknown): boolean {
  return (
    goneIn(version).some((gone) => gone.kind === 'gate' && gone.name === name) ||
    lockedIn(version).some((gate) => gate.name === name && gate.value !== value)
  );
}

/** Returns all feature gates, flags and APIs that v1.33 had and that this version no longer has. */
export function goneIn(version: string): readonly Gone[] {
  return upTo(minorOf(version)).flatMap(([since, { gone = {}, goneKubeletFlags: byKubeadm = [] }]) => {
    const all = { ...gone, 'kubelet-flag': [...byKubeadm, ...(gone['kubelet-flag'] ?? [])] };
    return Object.entries(all).flatMap(([kind, names]) =>
      names.map((name) => ({ kind: kind as GoneKind, name, since })),
    );
  });
}

/**
 * Returns the etcd minor version that this version's kubeadm installs, as its first release: `3.6.0`. Source: SupportedEtcdVersion in
 * cmd/kubeadm/app/constants/constants.go.
 */
export function ownEtcd(version: string): string {
  return upTo(minorOf(version)).findLast(([, changes]) => changes.ownEtcd !== undefined)?.[1].ownEtcd ?? '3.5.0';
}

/** Returns the oldest etcd that starts with the arguments that this version's kubeadm writes. */
export function oldestEtcd(version: string): string {
  return upTo(minorOf(version)).findLast(([, { etcd }]) => etcd !== undefined)?.[1].etcd ?? '3.5.0';
}

/** Returns the oldest containerd with which the kubelet of this minor version starts. */
export function oldestContainerd(minor: number): string {
  return upTo(minor).findLast(([, { containerd }]) => containerd !== undefined)?.[1].containerd ?? '1.6.0';
}

/** Returns the changes of all minor versions up to this one, the oldest first. */
function upTo(minor: number): readonly (readonly [number, Minor])[] {
  return Object.entries(minors)
    .map(([since, changes]) => [Number(since), changes] as const)
    .filter(([since]) => since <= minor);
}

/** Returns the flags that kubeadm may have written for an older kubelet, but that this version's kubelet refuses. */
export function goneKubeletFlags(version: string): readonly string[] {
  return upTo(minorOf(version)).flatMap(([, { goneKubeletFlags: gone = [] }]) => gone);
}

/**
 * The shutdown delay of an API server. During the delay it keeps serving but reports that it is not ready, so that clients and load balancers move to other
 * servers.
 */
export const SERVER_ENDS_MS = 5_000;

/** The last day of upstream's support, for each minor version that has one. */
export const supportEnds: ReadonlyMap<number, string> = new Map(
  Object.entries(minors).flatMap(([minor, { supportedUntil: day }]) =>
    day === undefined ? [] : [[Number(minor), day]],
  ),
);

/** Returns the day on which the Kubernetes project ends its support for this version; null when it is not known. */
export function supportedUntil(version: string): string | null {
  return minors[minorOf(version)]?.supportedUntil ?? null;
}
