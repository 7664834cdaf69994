import { parseEndpoint } from '../config/fields/address.ts';
import type { ChartEntry } from '../config/fields/chart.ts';
import { wrongApiAddress } from '../config/fields/cni-api-address.ts';
import { subnetProblems } from '../config/fields/cni-subnets.ts';
import { type KubeManifest, readKubeManifests } from '../config/fields/kube-manifests.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { Path } from '../config/yaml/path.ts';
import { digestOf } from '../model/canonical-json.ts';
import { isMap } from '../model/fields.ts';
import type { Secret } from '../model/secret.ts';
import type { Mask } from './chart-mask.ts';
import { inNamespace } from './default-namespace.ts';
import { controlPlaneEndpoint } from './kubeadm-cluster.ts';

/** A chart with its values, as `helm template` renders it without a cluster. */
export interface Chart {
  /** The chart's name and version: `cilium 1.20.5`. */
  title: string;
  /** The directory or the archive on the user's computer, and the digest of its content. */
  path: string;
  sha256: string;
  /** The path of the chart that `spec.network.cni.crds` names. */
  crdsPath?: string;
  values: Secret;
  mask: Mask;
  /** Maps each key in the chart's values, such as `ipam.mode`, to a digest of its value. */
  settings: ReadonlyMap<string, string>;
  /** A digest of the chart and its values. A digest of the rendered objects would not be stable, because many charts generate new keys each time. */
  digest: string;
  /** The objects that helm installs and keeps. */
  manifests: readonly KubeManifest[];
  /** The objects in the chart's `crds` directories, which helm would never upgrade, and the CRDs of its chart of CRDs. */
  crds: readonly KubeManifest[];
  hooks: readonly KubeManifest[];
  /** The APIs without which the chart does not render, such as `monitoring.coreos.com/v1`. */
  neededApis?: readonly string[];
  /** The places in the values file at which a key is repeated, as `values.yaml:12`. */
  repeatedKeys?: readonly string[];
}

/** A Helm release that cluster.yaml lists. */
export interface HelmRelease {
  /** `namespace/name`. */
  id: string;
  /** `crds` is a second chart, with the CRDs of the first. */
  entry: ChartEntry & { crds?: string };
  /** The entry's place in cluster.yaml. */
  field: Path;
  isPodNetwork: boolean;
  /** The rendered chart. Absent for commands that change no settings, such as `keelson reboot`. These commands need no helm, and leave the release as it is. */
  chart?: Chart;
}

export function releaseId({ namespace, name }: ChartEntry): string {
  return `${namespace}/${name}`;
}

/** Returns the charts of a release as cluster.yaml names them, each with its path on this computer if it has been read. */
export function chartsOf({
  entry,
  chart,
}: HelmRelease): readonly { chart: string; repo?: string | undefined; path?: string | undefined }[] {
  const { repo, crds } = entry;
  return [
    { chart: entry.chart, repo, path: chart?.path },
    ...(crds === undefined ? [] : [{ chart: crds, repo, path: chart?.crdsPath }]),
  ];
}

/** Returns the Helm releases: first the pod network's, then those of the add-ons. `charts` maps each release id to its chart. */
export function releasesOf(
  { spec }: ClusterConfig,
  charts: Readonly<Record<string, Chart>> = {},
): readonly HelmRelease[] {
  const releaseOf = (entry: HelmRelease['entry'], field: Path, isPodNetwork = false): HelmRelease => {
    const chart = charts[releaseId(entry)];
    return { id: releaseId(entry), entry, field, isPodNetwork, ...(chart === undefined ? {} : { chart }) };
  };
  const { kind, chart = '', name = '', namespace = '', repo, version, values, crds } = spec.network.cni;
  return [
    ...(kind === 'chart'
      ? [
          releaseOf(
            { chart, name, namespace, version, values, ...(repo && { repo }), ...(crds && { crds }) },
            ['spec', 'network', 'cni'],
            true,
          ),
        ]
      : []),
    ...(spec.addons ?? []).flatMap((entry, n) =>
      typeof entry === 'object' && 'chart' in entry ? [releaseOf(entry, ['spec', 'addons', n])] : [],
    ),
  ];
}

/** Returns the mistakes in the manifests that would keep a new pod network from starting: a wrong pod subnet, or a wrong API server address. */
export function networkMistakes(config: ClusterConfig, manifests: readonly KubeManifest[]): readonly string[] {
  const { network, hosts } = config.spec;
  const servers = hosts.filter(({ roles }) => roles.includes('control-plane')).map(({ address }) => address);
  const endpoint = parseEndpoint(controlPlaneEndpoint(config))?.host ?? '';
  return [...subnetProblems(manifests, network.podSubnet), ...wrongApiAddress(manifests, [endpoint, ...servers])];
}

/** Returns the objects that helm installs for these releases. */
export function chartManifests(releases: readonly HelmRelease[]): readonly KubeManifest[] {
  return releases.flatMap(({ chart }) => chart?.manifests ?? []);
}

/**
 * Reads the objects that helm has rendered, each with the path of its template. A document that keelson cannot read, such as a hook with `generateName`, is
 * left out: keelson only checks and shows these objects, and helm decides whether they are valid.
 */
export function renderedManifests(text: string, namespace: string): readonly KubeManifest[] {
  let where = 'the chart';
  const all = text.split(/^---[ \t]*\r?$/m).flatMap((document) => {
    where = /^# Source: (.+)$/m.exec(document)?.[1] ?? where;
    try {
      return readKubeManifests(document, where).map(({ object }) => ({ object, where }));
    } catch {
      return [];
    }
  });
  return inNamespace(all, namespace);
}

/** Flattens a chart's Helm values into pairs of a dotted key, such as `image.tag`, and the digest of its value. A list counts as one value. */
export function settingsOf(values: unknown, above = ''): readonly (readonly [string, string])[] {
  return Object.entries(isMap(values) ? values : {}).flatMap(([key, value]) =>
    isMap(value) && Object.keys(value).length > 0
      ? settingsOf(value, `${above}${key}.`)
      : [[above + key, digestOf(value)] as const],
  );
}
