import type { KubeKind } from '../model/kube-object.ts';

export interface Resource {
  /** The plural resource name in API paths, such as `daemonsets`. */
  plural: string;
  namespaced: boolean;
}

const cluster = (plural: string): Resource => ({ plural, namespaced: false });
const namespaced = (plural: string): Resource => ({ plural, namespaced: true });

/** The API resources of well-known kinds. Requests for these kinds need no API discovery. Other kinds are found by discovery. */
const resources: Readonly<Record<string, Readonly<Record<string, Resource>>>> = {
  v1: {
    ConfigMap: namespaced('configmaps'),
    Endpoints: namespaced('endpoints'),
    Event: namespaced('events'),
    LimitRange: namespaced('limitranges'),
    Namespace: cluster('namespaces'),
    Node: cluster('nodes'),
    PersistentVolume: cluster('persistentvolumes'),
    PersistentVolumeClaim: namespaced('persistentvolumeclaims'),
    Pod: namespaced('pods'),
    ResourceQuota: namespaced('resourcequotas'),
    Secret: namespaced('secrets'),
    Service: namespaced('services'),
    ServiceAccount: namespaced('serviceaccounts'),
  },
  'apiextensions.k8s.io/v1': { CustomResourceDefinition: cluster('customresourcedefinitions') },
  'apiregistration.k8s.io/v1': { APIService: cluster('apiservices') },
  'apps/v1': {
    DaemonSet: namespaced('daemonsets'),
    Deployment: namespaced('deployments'),
    ReplicaSet: namespaced('replicasets'),
    StatefulSet: namespaced('statefulsets'),
  },
  'batch/v1': { CronJob: namespaced('cronjobs'), Job: namespaced('jobs') },
  'certificates.k8s.io/v1': { CertificateSigningRequest: cluster('certificatesigningrequests') },
  'coordination.k8s.io/v1': { Lease: namespaced('leases') },
  'discovery.k8s.io/v1': { EndpointSlice: namespaced('endpointslices') },
  'networking.k8s.io/v1': { NetworkPolicy: namespaced('networkpolicies') },
  'policy/v1': { PodDisruptionBudget: namespaced('poddisruptionbudgets') },
  'rbac.authorization.k8s.io/v1': {
    ClusterRole: cluster('clusterroles'),
    ClusterRoleBinding: cluster('clusterrolebindings'),
    Role: namespaced('roles'),
    RoleBinding: namespaced('rolebindings'),
  },
  'scheduling.k8s.io/v1': { PriorityClass: cluster('priorityclasses') },
};

export function knownResource({ apiVersion, kind }: KubeKind): Resource | undefined {
  const version = Object.hasOwn(resources, apiVersion) ? resources[apiVersion] : undefined;
  return version !== undefined && Object.hasOwn(version, kind) ? version[kind] : undefined;
}

/** Returns the path of an API version: `/api/v1` in the core group, `/apis/apps/v1` in another. */
export function versionPath(apiVersion: string): string {
  const parts = apiVersion.split('/');
  if (parts.length > 2) throw new Error(`${JSON.stringify(apiVersion)} is no apiVersion`);
  return `${parts.length === 1 ? '/api' : '/apis'}/${parts.map(segment).join('/')}`;
}

/** Returns the path of all objects of a kind. `namespace` is undefined for cluster-scoped kinds, and for all namespaces together. */
export function collectionPath(apiVersion: string, resource: Resource, namespace: string | undefined): string {
  const within = !resource.namespaced || namespace === undefined ? '' : `/namespaces/${segment(namespace)}`;
  return `${versionPath(apiVersion)}${within}/${segment(resource.plural)}`;
}

export function objectPath(
  apiVersion: string,
  resource: Resource,
  { namespace = 'default', name }: { namespace?: string | undefined; name: string },
): string {
  return `${collectionPath(apiVersion, resource, namespace)}/${segment(name)}`;
}

/** Encodes a part of a path. Refuses an empty name, which would select all objects, and dots, which would change the path. */
function segment(name: string): string {
  if (name === '' || name === '.' || name === '..')
    throw new Error(`${JSON.stringify(name)} is not a valid object name`);
  return encodeURIComponent(name);
}

export function queryOf(parameters: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined);
  if (given.length === 0) return '';
  return `?${given.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join('&')}`;
}
