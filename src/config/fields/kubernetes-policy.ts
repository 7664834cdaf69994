import { NEWEST_MINOR, OLDEST_ADOPTED, OLDEST_MINOR } from '../../model/kubernetes/minors.ts';
import { parseVersion } from '../../model/version.ts';

/**
 * Returns why keelson cannot create a cluster of this Kubernetes version; null when it can, or when the text is no version.
 * Set `hasReason` when untested versions are allowed, as with `spec.allowUntestedVersion`. The function then also accepts the minor version after the newest
 * supported one, and the old versions that an adopted cluster may run.
 */
export function unsupportedVersion(version: string, hasReason = false): string | null {
  const { major = 1, minor = NEWEST_MINOR } = parseVersion(version) ?? {};
  if (major !== 1 || minor > NEWEST_MINOR + Number(hasReason))
    return 'is newer than the versions that this keelson supports';
  return minor < (hasReason ? OLDEST_ADOPTED : OLDEST_MINOR)
    ? 'is no longer maintained, and this keelson does not support that version’s kubeadm configuration'
    : null;
}

export const supportedVersions = `v1.${OLDEST_MINOR} to v1.${NEWEST_MINOR}`;
