import { NEWEST_MINOR, OLDEST_MINOR } from '../../model/kubernetes/minors.ts';
import { parseVersion } from '../../model/version.ts';

/**
 * Returns why keelson cannot create a cluster of this Kubernetes version; null when it can, or when the text is no version.
 * `ahead` is the number of minor versions by which the version may exceed the newest one that keelson knows.
 */
export function unsupportedVersion(version: string, ahead = 0): string | null {
  const { major = 1, minor = NEWEST_MINOR } = parseVersion(version) ?? {};
  if (major !== 1 || minor > NEWEST_MINOR + ahead) return 'is newer than the versions that this keelson supports';
  return minor < OLDEST_MINOR
    ? 'is no longer maintained, and this keelson does not support that version’s kubeadm configuration'
    : null;
}

export const supportedVersions = `v1.${OLDEST_MINOR} to v1.${NEWEST_MINOR}`;
