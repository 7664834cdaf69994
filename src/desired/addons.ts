import { type AddonName, isAddonName, LOCAL_DNS } from '../config/fields/addons.ts';
import { identityOf, type KubeManifest } from '../config/fields/kube-manifests.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { defaultImages } from '../model/components.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { metricsServerObjects } from '../render/addons/metrics-server.ts';
import { nodeLocalDnsObjects } from '../render/addons/node-local-dns.ts';
import { nodeProblemDetectorObjects } from '../render/addons/node-problem-detector.ts';
import { releaseId } from './charts.ts';
import { inNamespace } from './default-namespace.ts';
import { withoutHooks } from './hooks.ts';
import { allStamped } from './network.ts';
import type { OperatorFiles } from './operator-files.ts';
import { serviceAddresses } from './service-addresses.ts';

/** The label on the objects of a named add-on. Its value is the add-on's name. */
export const ADDON = 'keelson.dev/addon';

export interface Addon {
  /** The entry of `spec.addons`: a name, a path, or the id of a release. */
  entry: string;
  /** Set for a chart. It has no `manifests`, because helm installs its objects. */
  isChart?: true;
  manifests: readonly KubeManifest[];
}

/** keelson's built-in add-ons. The first object of each is its ServiceAccount, which has the add-on's name. */
export const namedAddons: Readonly<
  Record<AddonName, { image: string; objects: (config: ClusterConfig) => readonly KubeObject[] }>
> = {
  'metrics-server': { image: defaultImages['metrics-server'], objects: metricsServerObjects },
  'node-local-dns': {
    image: defaultImages['node-local-dns'],
    objects: (config) => {
      const [domain, service] = [config.spec.network.dnsDomain, serviceAddresses(config).dns];
      return nodeLocalDnsObjects({ domain, service, intercepts: cacheIntercepts(config) });
    },
  },
  'node-problem-detector': { image: defaultImages['node-problem-detector'], objects: nodeProblemDetectorObjects },
};

/** Whether node-local-dns can intercept the queries to the DNS Service. */
export function cacheIntercepts({ spec }: ClusterConfig): boolean {
  return spec.kubeProxy.mode !== 'ipvs' && spec.network.withoutKubeProxy !== true;
}

/** Whether the kubelets give new pods node-local-dns as their DNS server. */
export function podsAskCache({ spec }: ClusterConfig): boolean {
  const places = [spec, ...Object.values(spec.groups ?? {}), ...spec.hosts];
  return places.some(({ kubelet }) => Array.isArray(kubelet?.clusterDNS) && kubelet.clusterDNS.includes(LOCAL_DNS));
}

/**
 * Returns the object without the `ADDON` label. keelson finds and deletes the objects of a built-in add-on by that label, so a user's own copy of the add-on's
 * manifests must not have it.
 */
export function asCopy(object: KubeObject): KubeObject {
  const { [ADDON]: mark, ...labels } = object.metadata.labels ?? {};
  return mark === undefined ? object : { ...object, metadata: { ...object.metadata, labels } };
}

/** Returns all manifests in the file of an entry of `spec.addons`, also those that keelson does not apply. */
export function addonFile(
  { spec }: ClusterConfig,
  entry: string,
  files: OperatorFiles['addons'],
): readonly KubeManifest[] {
  const listed = spec.addons
    ?.filter((one) => typeof one !== 'string')
    .find((one) => 'file' in one && one.file === entry);
  return inNamespace(files?.[entry] ?? [], listed?.namespace);
}

/** Returns the manifests of an entry of `spec.addons`. */
export function addonManifests(
  config: ClusterConfig,
  entry: string,
  files: OperatorFiles['addons'],
): readonly KubeManifest[] {
  if (!isAddonName(entry))
    return withoutHooks(addonFile(config, entry, files)).map(({ object, where }) => ({
      object: asCopy(object),
      where,
    }));
  return namedAddons[entry].objects(config).map((object) => {
    const labels = { ...object.metadata.labels, 'k8s-app': entry, [ADDON]: entry };
    return { object: { ...object, metadata: { ...object.metadata, labels } }, where: entry };
  });
}

/**
 * Returns the add-ons in the order of cluster.yaml. An object is left out if it is already in `others` or in an earlier add-on, because the two copies would
 * overwrite each other in every run. This happens to namespaces, which several files may create.
 */
export function addonsOf(
  config: ClusterConfig,
  files: OperatorFiles,
  others: readonly KubeManifest[],
): readonly Addon[] {
  const { addons = [] } = config.spec;
  if (addons.length === 0) return [];
  const made = new Set(others.map(({ object }) => identityOf(object)));
  return addons.map((listed): Addon => {
    if (typeof listed === 'object' && 'chart' in listed)
      return { entry: releaseId(listed), isChart: true, manifests: [] };
    const entry = typeof listed === 'string' ? listed : listed.file;
    const own = addonManifests(config, entry, files.addons).filter(({ object }) => !made.has(identityOf(object)));
    for (const { object } of own) made.add(identityOf(object));
    return { entry, manifests: allStamped(own) };
  });
}

export function hasUnreadableAddon({ files }: { files: OperatorFiles }): boolean {
  return files.unusable?.some(({ input }) => input.startsWith('addon-')) === true;
}
