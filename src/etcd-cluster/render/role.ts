import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { metadataOf, objectNames } from './names.ts';

const rule = (apiGroups: string, resources: readonly string[], verbs: readonly string[], resourceNames?: string[]) => ({
  apiGroups: [apiGroups],
  resources,
  ...(resourceNames === undefined ? {} : { resourceNames }),
  verbs,
});

const keeps = ['get', 'create', 'patch', 'delete'];

const apiVersion = 'rbac.authorization.k8s.io/v1';

/**
 * Returns the role with permissions to read nodes, volumes and storage classes. With them keelson can detect that a node was removed together with its volume,
 * that there are too few nodes, or that a storage class is missing. keelson also works without this role.
 */
export function readerRole(config: EtcdClusterConfig): KubeObject {
  const { namespace: _, ...metadata } = metadataOf(config, `${config.metadata.namespace}-${objectNames(config).lease}`);
  return {
    apiVersion,
    kind: 'ClusterRole',
    metadata,
    rules: [
      rule('', ['nodes', 'persistentvolumes'], ['get', 'list']),
      rule('storage.k8s.io', ['storageclasses'], ['get', 'list']),
    ],
  };
}

/** Returns the role with the permissions that keelson needs in the namespace of an etcd. */
export function operatorRole(config: EtcdClusterConfig): KubeObject {
  const { lease, ca, clientCertificate, peerCertificate, otherCertificate, backup: backups } = objectNames(config);
  const { tls, backup } = config.spec;
  const secrets = [ca, clientCertificate, peerCertificate, otherCertificate].map(({ secret }) => secret);
  return {
    apiVersion,
    kind: 'Role',
    metadata: metadataOf(config, lease),
    rules: [
      rule('', ['configmaps', 'services'], keeps),
      rule('apps', ['statefulsets'], keeps),
      rule('policy', ['poddisruptionbudgets'], keeps),
      rule('networking.k8s.io', ['networkpolicies'], ['list', ...keeps]),
      rule('cert-manager.io', ['certificates', 'issuers'], keeps),
      rule('cert-manager.io', ['certificates/status'], ['patch']),
      rule('coordination.k8s.io', ['leases'], ['get', 'create', 'patch']),
      rule('', ['pods'], ['get', 'list', 'delete']),
      rule('', ['persistentvolumeclaims'], ['get', 'list', 'patch', 'delete']),
      // keelson connects to members through the API server. For this, newer versions of kubectl need `get`, and older ones `create`.
      rule('', ['pods/portforward'], ['get', 'create']),
      // Logs and events contain the reason why a member does not start.
      rule('', ['pods/log', 'events'], ['get', 'list']),
      // keelson reads these Secrets because it connects to etcd with the members' own certificate, which is also valid as a client certificate.
      rule('', ['secrets'], tls.issuer === 'keelson' ? keeps : ['get', 'delete'], secrets),
      ...(backup === undefined
        ? []
        : [
            rule('batch', ['cronjobs'], keeps),
            rule('batch', ['jobs'], ['get', 'list', 'create', 'delete']),
            rule('', ['secrets'], keeps, [backups]),
            // A restore sends the data to a pod that has mounted the volumes of a member.
            rule('', ['pods'], ['create']),
            rule('', ['pods/exec'], ['get', 'create']),
          ]),
    ],
  };
}
