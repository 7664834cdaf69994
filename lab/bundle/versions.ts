import { ownEtcd } from '../../src/desired/etcd-versions.ts';
import { DEFAULT_VERSION, minors, OLDEST_MINOR } from '../../src/model/kubernetes/minors.ts';
import { minorOf, withoutCandidate } from '../../src/model/version.ts';

// The versions that tests use. All but conda-forge's follow from the records of Kubernetes' minor versions.

const versions = minors.map(({ release }) => withoutCandidate(release));

/** The sources of Kubernetes' binaries: conda-forge, the project's release files, or a build from its Go module. */
export const softwares = ['conda', 'releases', 'source'] as const;
export type Software = (typeof softwares)[number];

/** `make test` passes its choice to the tests in this variable. */
export const defaultSoftware: Software = softwares.find((one) => one === process.env.KEELSON_SOFTWARE) ?? 'source';

/** Returns the version that tests run with this software, and the one from which they upgrade. conda-forge lags behind Kubernetes' releases. */
export function versionsOf(software: Software): { readonly current: string; readonly older: string } {
  if (software === 'conda') return { current: 'v1.34.3', older: 'v1.33.4' };
  return { current: DEFAULT_VERSION, older: versions[versions.indexOf(DEFAULT_VERSION) - 1] ?? DEFAULT_VERSION };
}

export const { current: defaultKubernetesVersion, older: olderKubernetesVersion } = versionsOf(defaultSoftware);
/** The etcd of the default version, without a leading v. kubeadm's image has the tag `VERSION-0`. */
export const defaultEtcdVersion = ownEtcd(defaultKubernetesVersion);
/** The versions of the longest upgrade: the oldest supported one, and the three after it. */
export const oldestKubernetesVersions = versions.filter((one) => minorOf(one) >= OLDEST_MINOR).slice(0, 4);
/** The newest supported version. A release candidate stands in for it until its release is recorded. */
export const newestKubernetesVersion = versions.at(-1) ?? DEFAULT_VERSION;

/** Returns the version of Kubernetes' Go module from which this version is built. */
export function releaseOf(kubernetesVersion: string): string {
  return minors[versions.indexOf(kubernetesVersion)]?.release ?? kubernetesVersion;
}
