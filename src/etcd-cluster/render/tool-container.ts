import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { restoreToolOf } from '../../model/restore-tool.ts';
import { metadataOf, selector } from './names.ts';
import { imageOf } from './stateful-set.ts';

type Config = Pick<EtcdClusterConfig, 'metadata' | 'spec'>;

/** Returns a container that performs one task on etcd's data, without privileges. It has the members' resource limits, because a quota may require limits. */
export function toolContainer(
  { spec }: Config,
  name: string,
  image: string,
  command: readonly string[],
  more: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const { limits } = spec.pods.resources;
  return {
    name,
    image,
    imagePullPolicy: 'IfNotPresent',
    command,
    ...more,
    resources: { requests: { cpu: '50m', memory: '128Mi' }, ...(limits === undefined ? {} : { limits }) },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
  };
}

/**
 * Returns the labels and annotations for a backup or restore pod. They are copied from the members' pods, because a policy may require them. The label that
 * selects members is left out.
 */
export function toolMetadata(config: EtcdClusterConfig, component: Readonly<Record<string, string>>) {
  const { labels = {}, annotations } = config.spec.pods;
  const others = Object.entries(labels).filter(([name]) => !(name in selector(config)));
  return {
    labels: { ...Object.fromEntries(others), ...metadataOf(config, '').labels, ...component },
    ...(annotations === undefined ? {} : { annotations }),
  };
}

/** Returns the container that runs `snapshot restore`. */
export function restoreContainer(
  config: EtcdClusterConfig,
  more: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const { image, program } = restoreToolOf(imageOf(config), config.spec.version);
  return toolContainer(config, 'restore', image, [`/usr/local/bin/${program}`], more);
}
