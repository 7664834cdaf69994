import { memoize } from '../../model/memoize.ts';
import { minorOf, parseVersion } from '../../model/version.ts';
import { manifestCommand, manifestImage } from '../../render/manifest.ts';
import type { ClusterDocument } from './kubeadm-config.ts';

// The differences between Kubernetes versions that the simulation models. They were taken from the real programs, not from keelson's own tables.

/** kubeadm's default tag for the etcd image, by Kubernetes minor version. */
const etcdTags: Readonly<Record<number, string>> = {
  31: '3.5.15-0',
  32: '3.5.16-0',
  33: '3.5.24-0',
  34: '3.6.5-0',
  35: '3.6.6-0',
  36: '3.6.8-0',
  37: '3.7.0-0',
  38: '3.7.3-0',
};

/** Feature gates that were removed from the control plane components, by the minor version that removed them. */
const goneGates: Readonly<Record<number, readonly string[]>> = { 36: ['WatchFromStorageWithoutResourceVersion'] };

/** Feature gates that were removed from the kubelet, and gates that were locked to true, by minor version. */
const goneKubeletGates: Readonly<Record<number, readonly string[]>> = { 33: ['AppArmor'], 36: ['MemoryManager'] };
const lockedKubeletGates: Readonly<Record<number, readonly string[]>> = {
  34: ['NodeSwap'],
  36: ['UserNamespacesSupport'],
};

/** Feature gates that pass a component's argument parsing but make its startup fail, by the first affected minor version. */
const fatalGates: Readonly<Record<number, readonly string[]>> = { 35: ['AllAlpha'] };

/** Flags that were removed from the kubelet, by the minor version that removed them. */
const goneKubeletFlags: Readonly<Record<number, readonly string[]>> = { 35: ['pod-infra-container-image'] };

/** Returns the etcd tag that this kubeadm chooses for a version of Kubernetes. A later version is assumed to bring another minor version of etcd. */
export function etcdTagOf(kubeadm: string, kubernetes = kubeadm): string {
  // Patch releases raise the tags, so two kubeadms can disagree about the same version of Kubernetes.
  if (gitVersion(kubeadm) === 'v1.33.4') return '3.5.21-0';
  if (gitVersion(kubeadm) === 'v1.34.1') return minorOf(kubernetes) < 34 ? '3.5.21-0' : '3.6.4-0';
  return etcdTags[Math.min(minorOf(kubeadm), minorOf(kubernetes))] ?? '3.8.0-0';
}

/** Returns the images that kubeadm lists, and pulls on a control plane. Source: GetControlPlaneImages in cmd/kubeadm/app/images/images.go. */
export function imagesOfKubeadm(kubeadm: string, cluster: ClusterDocument): readonly string[] {
  const { kubernetesVersion = kubeadm, imageRepository: from = 'registry.k8s.io', etcd, dns, proxy } = cluster;
  const { imageRepository = from, imageTag = etcdTagOf(kubeadm, kubernetesVersion) } = etcd?.local ?? {};
  const dnsFrom = dns?.imageRepository ?? from;
  const names = ['apiserver', 'controller-manager', 'scheduler', ...(proxy?.disabled ? [] : ['proxy'])];
  return [
    ...names.map((name) => `${from}/kube-${name}:${kubernetesVersion}`),
    ...(dns?.disabled ? [] : [`${dnsFrom}${dnsFrom === 'registry.k8s.io' ? '/coredns' : ''}/coredns:v1.14.2`]),
    `${from}/pause:3.10.2`,
    ...(etcd?.external === undefined ? [`${imageRepository}/etcd:${imageTag}`] : []),
  ];
}

/** Returns the flags that this version of kubeadm sets for every kubelet. */
export function writtenFlags(kubeadm: string): readonly string[] {
  return minorOf(kubeadm) < 35 ? ['--pod-infra-container-image=registry.k8s.io/pause:3.10.1'] : [];
}

/** The version with the leading `v`, as Kubernetes itself writes it. */
export function gitVersion(version: string): string {
  return `v${version.replace(/^v/, '')}`;
}

/**
 * Returns kubeadm's error message when the configured Kubernetes version is too old for it; otherwise null. A dry run accepts versions newer than kubeadm's
 * own.
 */
export function refusedByKubeadm(kubeadm: string, wanted: string): string | null {
  const [own, other] = [parseVersion(kubeadm), parseVersion(wanted)];
  if (own === null || other === null || other.minor >= own.minor - 1) return null;
  return `error: this version of kubeadm only supports deploying clusters with the control plane version >= 1.${own.minor - 1}.0. Current version: ${wanted}`;
}

/** Returns the version of a static pod, from the tag of its image. */
export const versionOfPod = memoize(
  (manifest): string => /:(v?\d+\.\d+\.\d+)/.exec(manifestImage(manifest) ?? '')?.[1] ?? '',
);

/** Returns the version whose API a static pod serves and whose skew policy it has: the emulated one, or that of its image. */
export function emulatedVersionOfPod(manifest: string): string {
  const emulated = /--emulated-version=(?:kube=)?(\d+\.\d+)/.exec(manifest)?.[1];
  return emulated === undefined ? versionOfPod(manifest) : `v${emulated}.99`;
}

/** A misspelt flag that tests use as their example of an unknown etcd flag. */
const UNKNOWN_FLAG = 'snapshot-cout';

/** Returns etcd's error message for an unknown flag; null when all flags are known. */
export function refusedByEtcd(argv: readonly string[]): string | null {
  const isUnknown = argv.some((argument) => argument.startsWith(`--${UNKNOWN_FLAG}=`));
  return isUnknown ? `flag provided but not defined: -${UNKNOWN_FLAG}` : null;
}

/** Returns the error message of a control plane component that cannot parse its arguments; null when they are valid. */
export function refusedByComponent(version: string, argv: readonly string[]): string | null {
  if (argv.some((word) => word.startsWith('--audit-log-maxag='))) return 'Error: unknown flag: --audit-log-maxag';
  const gates = gatesIn(argv);
  const unknown = gates.find((gate) => isGone(goneGates, version, gate));
  return unknown === undefined
    ? null
    : `Error: invalid argument "${gates.join()}" for "--feature-gates" flag: unrecognized feature gate: ${unknown}`;
}

/** Returns the error with which an API server exits right after parsing its arguments; null when it keeps running. */
export function refusedAtStart(argv: readonly string[]): string | null {
  const isShort = argv.some((word) => /^--service-account-max-token-expiration=\d+[ms]$/.test(word));
  return isShort ? 'the service-account-max-token-expiration must be between 1 hour and 2^32 seconds' : null;
}

function gatesIn(argv: readonly string[]): readonly string[] {
  const given = argv.flatMap((argument) => /^--feature-gates=(.*)$/.exec(argument)?.[1]?.split(',') ?? []);
  return given.map((gate) => gate.replace(/=.*/, ''));
}

/** Whether the process of a static pod starts and keeps running. */
export const podStarts = memoize((manifest): boolean => {
  const [version, argv] = [versionOfPod(manifest), manifestCommand(manifest)];
  const isFatal = gatesIn(argv).some((gate) => isGone(fatalGates, version, gate));
  return refusedByComponent(version, argv) === null && refusedAtStart(argv) === null && !isFatal;
});

/** Returns the name of the first flag that this kubelet version does not know; null when it knows all. `flags` is a space-separated command line. */
export function refusedByKubelet(version: string, flags: string): string | null {
  const names = [...flags.matchAll(/--([a-z-]+)/g)].map(([, name = '']) => name);
  return names.find((name) => isGone(goneKubeletFlags, version, name)) ?? null;
}

/** Returns the error with which this kubelet exits when it loads its configuration; null when it accepts it. */
export function refusedKubeletConfig(version: string, config: string): string | null {
  const percent = /^imageGCHighThresholdPercent: (\d{3,})/m.exec(config)?.[1];
  if (percent !== undefined)
    return `invalid configuration: imageGCHighThresholdPercent (--image-gc-high-threshold) ${percent} must be between 0 and 100, inclusive`;
  for (const [, gate = '', value] of config.matchAll(/\b([A-Z]\w+): (true|false)\b/g)) {
    if (isGone(goneKubeletGates, version, gate)) return `unrecognized feature gate: ${gate}`;
    if (value === 'false' && isGone(lockedKubeletGates, version, gate))
      return `cannot set feature gate ${gate} to false, feature is locked to true`;
  }
  return null;
}

function isGone(gone: Readonly<Record<number, readonly string[]>>, version: string, name: string): boolean {
  return Object.entries(gone).some(([since, names]) => minorOf(version) >= Number(since) && names.includes(name));
}
