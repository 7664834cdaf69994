import type { Fields } from '../model/fields.ts';
import { rememberedByIdentity } from '../model/memoize.ts';
import type { NodeSettings } from './fields/node-settings.ts';
import { patched } from './kubelet/settings.ts';
import type { ClusterConfig } from './schema.ts';
import type { Path } from './yaml/path.ts';

/** A place in cluster.yaml with settings of nodes: `spec`, a group or a host. */
export interface NodeLayer {
  path: Path;
  fields: NodeSettings;
}

/**
 * Returns the sections that configure a node: `spec`, the node's group, and its entry in `spec.hosts`. Later ones take precedence. Empty for a machine that is
 * not a node.
 */
export function layersOf({ spec }: ClusterConfig, name: string): readonly NodeLayer[] {
  const index = indexesOf(spec.hosts).get(name) ?? -1;
  const host = spec.hosts[index];
  if (host === undefined || !host.roles.some((role) => role === 'control-plane' || role === 'worker')) return [];
  const { group } = host;
  return [
    { path: ['spec'], fields: spec },
    ...(group === undefined ? [] : [{ path: ['spec', 'groups', group], fields: spec.groups?.[group] ?? {} }]),
    { path: ['spec', 'hosts', index], fields: host },
  ];
}

/** Of two hosts with one name, the first counts. */
const indexesOf = rememberedByIdentity(
  (hosts: ClusterConfig['spec']['hosts']) =>
    new Map(hosts.map(({ name }, index) => [name as string, index] as const).toReversed()),
);

/** Returns the KubeletConfiguration fields that are set in the node's group or in the node's entry in `spec.hosts`. */
export function ownKubeletFields(config: ClusterConfig, name: string): Fields {
  const [, ...own] = layersOf(config, name);
  return own.reduce<Fields>((all, { fields }) => patched(all, fields.kubelet ?? {}), {});
}

/** Returns a node's containerd drop-ins, in the order in which they are merged. */
export function dropInsOf(config: ClusterConfig, name: string): readonly { file: string; path: Path }[] {
  return layersOf(config, name).flatMap(({ path, fields: { containerd } }) =>
    containerd === undefined ? [] : [{ file: containerd, path: [...path, 'containerd'] }],
  );
}
