import { minors } from '../../model/kubernetes/minors.ts';
import { namesIn } from '../../model/kubernetes/record.ts';
import { bare, drop, itemsOf, mapAt, type Stored, typeOf } from './stored.ts';

const BUILT_IN = new Set(minors.flatMap(({ knownApis }) => namesIn(knownApis)).map((api) => api.split('/')[0]));

/** Whether the API server does not have the object's API group built in. The name does not tell: snapshots and gateways are custom resources in `k8s.io`. */
export function isCustom({ apiVersion }: Stored): boolean {
  return apiVersion !== 'v1' && !BUILT_IN.has(apiVersion.split('/')[0]);
}

/** Whether the object is a CSI snapshot. Its `spec` asks for a new snapshot, or for a content that is bound to the old object's uid. */
export function isSnapshot(object: Stored): boolean {
  return /^Volume(Group)?Snapshot\.(group)?snapshot\.storage\.k8s\.io$/.test(typeOf(object));
}

/** Whether a Job, a pod or a custom resource has run to its end. It would run again if it were applied. */
export function hasFinished(object: Stored): boolean {
  const { phase, state, conditions } = mapAt(object, 'status');
  if (isCustom(object))
    return [phase, state].some((one) => typeof one === 'string' && /^(succeeded|completed)$/i.test(one));
  if (typeOf(object) === 'Pod') return phase === 'Succeeded' || phase === 'Failed';
  const ends: readonly unknown[] = ['Complete', 'Failed', 'SuccessCriteriaMet', 'FailureTarget'];
  return (
    typeOf(object) === 'Job.batch' &&
    itemsOf(conditions).some((one) => ends.includes(one.type) && one.status === 'True')
  );
}

/** Whether a controller creates the object again. `all` are the objects of its namespace. */
export function isMadeAgain(object: Stored, all: readonly Stored[]): boolean {
  const { name, ownerReferences: owners = [] } = object.metadata;
  const type = typeOf(object);
  if (owners.some(({ kind }) => kind === 'Pod')) return true;
  // A controller would make a claim with an empty volume, and a Secret with a password that the old data does not know.
  if (type === 'PersistentVolumeClaim' || type === 'Secret') return false;
  if (owners.some(({ controller }) => controller === true)) return true;
  switch (type) {
    case 'Lease.coordination.k8s.io':
      return true;
    case 'ConfigMap':
      return name === 'kube-root-ca.crt';
    case 'ServiceAccount': {
      const { apiVersion: _version, kind: _kind, metadata, ...settings } = bare(object);
      return name === 'default' && !metadata.labels && !metadata.annotations && Object.keys(settings).length === 0;
    }
    case 'Endpoints':
      return (
        isOfApiServer(object) ||
        all.some((one) => one.metadata.name === name && typeOf(one) === 'Service' && 'selector' in mapAt(one, 'spec'))
      );
    case 'Service':
    case 'EndpointSlice.discovery.k8s.io':
      return isOfApiServer(object);
    default:
      return false;
  }
}

function isOfApiServer({ metadata }: Stored): boolean {
  return metadata.namespace === 'default' && metadata.name === 'kubernetes';
}

const JOB_LABELS = ['controller-uid', 'job-name'].flatMap((name) => [name, `batch.kubernetes.io/${name}`]);

/** Returns the object without what the cluster has assigned to it. */
export function applicable(stored: Stored): Stored {
  const object = bare(stored);
  const spec = mapAt(object, 'spec');
  switch (typeOf(object)) {
    case 'Namespace':
      drop(object, 'spec');
      break;
    case 'Service':
      if (spec.clusterIP !== 'None') drop(spec, 'clusterIP', 'clusterIPs');
      break;
    case 'Secret':
      // The token names the old ServiceAccount's uid. The token controller fills an empty Secret.
      if (object.type === 'kubernetes.io/service-account-token') drop(object, 'data');
      break;
    case 'Job.batch':
      if (spec.manualSelector === true) break;
      drop(spec, 'selector');
      for (const owner of [object, spec.template]) drop(mapAt(owner, 'metadata', 'labels'), ...JOB_LABELS);
      break;
    case 'Pod':
      drop(spec, 'ephemeralContainers', 'priority', 'preemptionPolicy', 'overhead');
      // A node that the scheduler has chosen belongs to no field manager.
      if (!itemsOf(stored.metadata.managedFields).some((one) => 'f:nodeName' in mapAt(one, 'fieldsV1', 'f:spec')))
        drop(spec, 'nodeName');
      break;
  }
  return object;
}

/**
 * kubectl applies objects in the order of the file. `built-in` stands for Kubernetes' other kinds, and `custom` for custom resources, whose operators must find
 * their claims and Secrets. Quotas come last, because a new quota refuses objects until its controller has counted.
 */
const ORDER = [
  'Namespace',
  'LimitRange',
  'ServiceAccount',
  'Role.rbac.authorization.k8s.io',
  'PersistentVolume',
  'PersistentVolumeClaim',
  'built-in',
  'ReplicationController',
  ...['ReplicaSet', 'Deployment', 'StatefulSet', 'DaemonSet'].map((kind) => `${kind}.apps`),
  'Job.batch',
  'CronJob.batch',
  'custom',
  'Pod',
  'ResourceQuota',
];

export function inOrder(objects: readonly Stored[]): readonly Stored[] {
  const rank = (object: Stored): number => {
    const other = isCustom(object) ? 'custom' : 'built-in';
    return ORDER.indexOf(ORDER.includes(typeOf(object)) ? typeOf(object) : other);
  };
  return objects.toSorted((a, b) => rank(a) - rank(b));
}
