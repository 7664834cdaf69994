import { addonEntries } from '../config/fields/addons.ts';
import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { amountsOf, limitRange, rightsObjects } from '../render/rights.ts';
import { addonManifests } from './addons.ts';
import { stamped } from './network.ts';
import type { OperatorFiles } from './operator-files.ts';

/**
 * Returns the namespaces, role bindings and quotas of cluster.yaml. Two steps must not apply the same Namespace: all steps use the same field manager, so they
 * would remove each other's labels. A Namespace is therefore left out here if the pod network creates it. A Namespace in an add-on's file is merged with its
 * entry in `spec.namespaces`.
 */
export function rightsOf(
  config: ClusterConfig,
  files: OperatorFiles,
  network: readonly KubeManifest[],
): readonly KubeManifest[] {
  const made = new Set(namespacesIn(network).map(({ metadata }) => metadata.name));
  const ofAddons = namespacesIn(
    addonEntries(config.spec.addons).flatMap((entry) => addonManifests(config, entry, files.addons)),
  );
  return rightsObjects(config.spec)
    .filter(({ kind, metadata }) => kind !== 'Namespace' || !made.has(metadata.name))
    .map((object) => (object.kind === 'Namespace' ? merged(object, ofAddons) : object))
    .map((object) => stamped({ object, where: 'cluster.yaml' }));
}

function namespacesIn(manifests: readonly KubeManifest[]): readonly KubeObject[] {
  return manifests.map(({ object }) => object).filter(({ kind }) => kind === 'Namespace');
}

/**
 * Merges a Namespace from `spec.namespaces` (`entry`) with the labels and annotations of the first Namespace of that name in the add-ons' files. The labels of
 * `entry` take precedence.
 */
function merged(entry: KubeObject, ofFiles: readonly KubeObject[]): KubeObject {
  const { labels, annotations } = ofFiles.find(({ metadata }) => metadata.name === entry.metadata.name)?.metadata ?? {};
  const metadata = { ...entry.metadata, labels: { ...labels, ...entry.metadata.labels } };
  return { ...entry, metadata: annotations === undefined ? metadata : { ...metadata, annotations } };
}

/**
 * Removes a default CPU or memory request from keelson's LimitRanges if another LimitRange in the namespace has a default for that resource. `given` lists
 * those resources by namespace. LimitRanges apply in any order, so a pod could otherwise get its request from keelson's LimitRange and its limit from the
 * other. That request might exceed the limit.
 */
export function besideDefaults(
  rights: readonly KubeManifest[],
  given: ReadonlyMap<string, readonly string[]> | undefined,
): readonly KubeManifest[] {
  return rights.flatMap((manifest) => {
    const { object, where } = manifest;
    const { namespace = '' } = object.metadata;
    const taken = object.kind === 'LimitRange' ? given?.get(namespace) : undefined;
    if (taken === undefined) return [manifest];
    const rest = Object.entries(amountsOf(object)).filter(([resource]) => !taken.includes(resource));
    return limitRange(namespace, Object.fromEntries(rest)).map((one) => stamped({ object: one, where }));
  });
}
