import { ownEtcd } from '../../src/desired/etcd-versions.ts';
import { DEFAULT_VERSION, minors, OLDEST_MINOR } from '../../src/model/kubernetes/minors.ts';
import { minorOf, withoutCandidate } from '../../src/model/version.ts';

// The versions that tests use. All follow from the records of Kubernetes' minor versions.

const versions = minors.map(({ release }) => withoutCandidate(release));

export const defaultKubernetesVersion = DEFAULT_VERSION;
/** The etcd of that version, without a leading v. kubeadm's image has the tag `VERSION-0`. */
export const defaultEtcdVersion = ownEtcd(DEFAULT_VERSION);
/** The version from which tests upgrade. */
export const olderKubernetesVersion = versions[versions.indexOf(DEFAULT_VERSION) - 1] ?? DEFAULT_VERSION;
/** The versions of the longest upgrade: the oldest supported one, and the three after it. */
export const oldestKubernetesVersions = versions.filter((one) => minorOf(one) >= OLDEST_MINOR).slice(0, 4);
/** The newest supported version. A release candidate stands in for it until its release is recorded. */
export const newestKubernetesVersion = versions.at(-1) ?? DEFAULT_VERSION;

/** Returns the version of Kubernetes' Go module from which this version is built. */
export function releaseOf(kubernetesVersion: string): string {
  return minors[versions.indexOf(kubernetesVersion)]?.release ?? kubernetesVersion;
}
