import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { metadataOf, objectNames, ports, selector } from './names.ts';

const clientPort = { name: 'etcd-client', port: ports.client };

export function serviceObjects(config: EtcdClusterConfig): KubeObject[] {
  const names = objectNames(config);
  const headless: KubeObject = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: metadataOf(config, names.service),
    spec: {
      type: 'ClusterIP',
      clusterIP: 'None',
      selector: selector(config),
      // Members must find each other before any of them is ready.
      publishNotReadyAddresses: true,
      ports: [clientPort, { name: 'etcd-server', port: ports.peer }, { name: 'etcd-metrics', port: ports.metrics }],
    },
  };
  const { access } = config.spec;
  if (access === undefined) return [headless];
  const { annotations } = access;
  const outside: KubeObject = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { ...metadataOf(config, names.clientService), ...(annotations === undefined ? {} : { annotations }) },
    spec: { type: access.type, selector: selector(config), ports: [clientPort] },
  };
  return [headless, outside];
}
