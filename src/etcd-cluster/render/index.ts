import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { backupObjects } from './backup.ts';
import { bootstrappingObject } from './bootstrap.ts';
import { certificateObjects } from './certificates.ts';
import { egressObjects, guardObjects } from './guards.ts';
import { owned } from './names.ts';
import { serviceObjects } from './services.ts';
import { type Standing, statefulSet } from './stateful-set.ts';
import { wantedForm } from './tls-form.ts';

/** Returns all objects of an etcd on Kubernetes, in the order in which they are applied: objects that pods need come before the pods. */
export function etcdSetObjects(
  config: EtcdClusterConfig,
  { replicas, tls, isEgressClosed = false }: Standing = { replicas: config.spec.replicas, tls: wantedForm(config) },
): KubeObject[] {
  return [
    ...serviceObjects(config),
    bootstrappingObject(config, tls),
    ...certificateObjects(config, tls),
    ...guardObjects(config),
    ...(isEgressClosed ? egressObjects(config) : []),
    statefulSet(config, { replicas, tls }),
    ...backupObjects(config, tls),
  ].map((object) => owned(config, object));
}
