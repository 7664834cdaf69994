import { supportedVersions, unsupportedVersion } from '../config/fields/kubernetes-policy.ts';
import { unknownFields } from '../config/rules/newer-fields.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { formatPath } from '../config/yaml/path.ts';
import { type Finding, finding } from '../model/finding.ts';
import { isUnknown } from '../model/kubernetes/minors.ts';

/** Warns about a version of Kubernetes that keelson does not support, and about the fields that it cannot check for that version. */
export function untestedVersion({ spec }: ClusterConfig): readonly Finding[] {
  if (unsupportedVersion(spec.kubernetesVersion) === null) return [];
  const warning = (message: string, action: string) =>
    finding('check.untested-version', 'warning', message, { action });
  if (!isUnknown(spec.kubernetesVersion))
    return [
      warning(
        `Kubernetes ${spec.kubernetesVersion} is no longer maintained, and keelson supports ${supportedVersions}`,
        'Upgrade the cluster, and then remove spec.allowUntestedVersion.',
      ),
    ];
  return [
    warning(
      `this keelson was tested with Kubernetes ${supportedVersions}, but not with ${spec.kubernetesVersion}`,
      'Try each change on test machines first, and install a keelson that knows this version as soon as there is one.',
    ),
    ...unknownFields(spec).map(({ path }) =>
      warning(
        `this keelson does not know the field ${formatPath(path)}`,
        'Check its spelling, because Kubernetes ignores a field that it does not know.',
      ),
    ),
  ];
}
