import { isUnknown } from '../../model/kubernetes/minors.ts';
import { supportedVersions, unsupportedVersion } from '../fields/kubernetes-policy.ts';
import type { ConfigRule } from './types.ts';

/**
 * Refuses a version of Kubernetes that keelson does not know. `spec.allowUntestedVersion` widens the accepted range: it adds the next minor version, and the
 * older versions that an adopted cluster may run.
 */
export const supportedVersion: ConfigRule = ({ spec = {} }) => {
  const { kubernetesVersion = '' } = spec;
  const why = unsupportedVersion(kubernetesVersion, 'allowUntestedVersion' in spec);
  if (why === null) return [];
  const mayTry = unsupportedVersion(kubernetesVersion, true) === null;
  const newer = mayTry
    ? ', install a newer keelson, or write it into cluster.yaml with a reason in spec.allowUntestedVersion'
    : ', or install a newer keelson';
  return [
    {
      code: 'config.kubernetes-version',
      path: ['spec', 'kubernetesVersion'],
      message: `"${kubernetesVersion}" ${why}`,
      action: `choose a version from ${supportedVersions}${isUnknown(kubernetesVersion) ? newer : ''}`,
    },
  ];
};
