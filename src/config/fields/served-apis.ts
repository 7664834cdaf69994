import { goneFrom } from '../../model/kubernetes/minors.ts';
import type { KubeManifest } from './kube-manifests.ts';

interface FormerApi {
  apiVersion: string;
  /** The kinds that were removed; absent when the whole API version was removed. */
  kinds?: readonly string[];
  /** The first minor version of Kubernetes without this API. */
  goneSince: number;
  /** The API that replaces it; absent when there is none. */
  now?: string;
}

const NOTHING_INSTEAD = 'there is no replacement';

/** APIs that Kubernetes removed before the oldest supported version. Source: https://kubernetes.io/docs/reference/using-api/deprecation-guide/ */
const formerApis: readonly FormerApi[] = [
  { apiVersion: 'policy/v1beta1', kinds: ['PodSecurityPolicy'], goneSince: 25 },
  { apiVersion: 'extensions/v1beta1', kinds: ['PodSecurityPolicy'], goneSince: 16 },
  { apiVersion: 'extensions/v1beta1', kinds: ['NetworkPolicy', 'Ingress'], goneSince: 22, now: 'networking.k8s.io/v1' },
  { apiVersion: 'extensions/v1beta1', goneSince: 16, now: 'apps/v1' },
  { apiVersion: 'apps/v1beta1', goneSince: 16, now: 'apps/v1' },
  { apiVersion: 'apps/v1beta2', goneSince: 16, now: 'apps/v1' },
  { apiVersion: 'apiextensions.k8s.io/v1beta1', goneSince: 22, now: 'apiextensions.k8s.io/v1' },
  { apiVersion: 'apiregistration.k8s.io/v1beta1', goneSince: 22, now: 'apiregistration.k8s.io/v1' },
  {
    apiVersion: 'admissionregistration.k8s.io/v1beta1',
    kinds: ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration'],
    goneSince: 22,
    now: 'admissionregistration.k8s.io/v1',
  },
  {
    apiVersion: 'certificates.k8s.io/v1beta1',
    kinds: ['CertificateSigningRequest'],
    goneSince: 22,
    now: 'certificates.k8s.io/v1',
  },
  { apiVersion: 'coordination.k8s.io/v1beta1', kinds: ['Lease'], goneSince: 22, now: 'coordination.k8s.io/v1' },
  {
    apiVersion: 'networking.k8s.io/v1beta1',
    kinds: ['Ingress', 'IngressClass'],
    goneSince: 22,
    now: 'networking.k8s.io/v1',
  },
  { apiVersion: 'rbac.authorization.k8s.io/v1alpha1', goneSince: 22, now: 'rbac.authorization.k8s.io/v1' },
  { apiVersion: 'rbac.authorization.k8s.io/v1beta1', goneSince: 22, now: 'rbac.authorization.k8s.io/v1' },
  { apiVersion: 'scheduling.k8s.io/v1beta1', kinds: ['PriorityClass'], goneSince: 22, now: 'scheduling.k8s.io/v1' },
  {
    apiVersion: 'storage.k8s.io/v1beta1',
    kinds: ['CSIDriver', 'CSINode', 'StorageClass', 'VolumeAttachment'],
    goneSince: 22,
    now: 'storage.k8s.io/v1',
  },
  { apiVersion: 'storage.k8s.io/v1beta1', kinds: ['CSIStorageCapacity'], goneSince: 27, now: 'storage.k8s.io/v1' },
  { apiVersion: 'batch/v1beta1', goneSince: 25, now: 'batch/v1' },
  { apiVersion: 'discovery.k8s.io/v1beta1', goneSince: 25, now: 'discovery.k8s.io/v1' },
  { apiVersion: 'events.k8s.io/v1beta1', goneSince: 25, now: 'events.k8s.io/v1' },
  { apiVersion: 'node.k8s.io/v1beta1', goneSince: 25, now: 'node.k8s.io/v1' },
  { apiVersion: 'policy/v1beta1', goneSince: 25, now: 'policy/v1' },
  { apiVersion: 'autoscaling/v2beta1', goneSince: 25, now: 'autoscaling/v2' },
  { apiVersion: 'autoscaling/v2beta2', goneSince: 26, now: 'autoscaling/v2' },
  { apiVersion: 'flowcontrol.apiserver.k8s.io/v1beta1', goneSince: 26, now: 'flowcontrol.apiserver.k8s.io/v1' },
  { apiVersion: 'flowcontrol.apiserver.k8s.io/v1beta2', goneSince: 29, now: 'flowcontrol.apiserver.k8s.io/v1' },
  { apiVersion: 'flowcontrol.apiserver.k8s.io/v1beta3', goneSince: 32, now: 'flowcontrol.apiserver.k8s.io/v1' },
];

/** Finds objects whose API no longer exists in this Kubernetes version. Returns one message for each, with file and line number. */
export function apiProblems(manifests: readonly KubeManifest[], kubernetesVersion: string): string[] {
  const minor = Number(/^v1\.(\d+)/.exec(kubernetesVersion)?.[1]);
  const gone = goneFrom(({ servedApis }) => servedApis, kubernetesVersion);
  const apis = [
    ...formerApis,
    ...[...gone].map(([apiVersion, goneSince]): FormerApi => ({ apiVersion, goneSince, now: 'a later API version' })),
  ];
  return manifests.flatMap(({ object: { apiVersion, kind, metadata }, where }) => {
    const former = apis.find((api) => api.apiVersion === apiVersion && api.kinds?.includes(kind) !== false);
    if (former === undefined || minor < former.goneSince) return [];
    const instead = former.now === undefined ? NOTHING_INSTEAD : `it is in ${former.now} now`;
    return [
      `${where}: ${kind} ${metadata.name}: Kubernetes ${kubernetesVersion} has no ${kind} in ${apiVersion}, since v1.${former.goneSince}; ${instead}: use a newer release of these manifests`,
    ];
  });
}
