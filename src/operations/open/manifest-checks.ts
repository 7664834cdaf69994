import { addonEntries } from '../../config/fields/addons.ts';
import { apiAddressProblems } from '../../config/fields/cni-api-address.ts';
import { identityOf, type KubeManifest } from '../../config/fields/kube-manifests.ts';
import { apiProblems } from '../../config/fields/served-apis.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { addonManifests, addonsOf } from '../../desired/addons.ts';
import { type HelmRelease, networkMistakes, releasesOf } from '../../desired/charts.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import type { OperatorFiles } from '../../desired/operator-files.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { isBuiltIn } from '../../model/kube-object.ts';
import { pathWord } from '../../model/shell-word.ts';

/**
 * Refuses a Helm chart if one of its objects is also defined elsewhere, for example by another add-on. Also refuses a Cilium chart if Cilium could not reach
 * the API server.
 */
export function checkCharts(config: ClusterConfig, files: OperatorFiles): void {
  const others = addonEntries(config.spec.addons).flatMap((entry) => addonManifests(config, entry, files.addons));
  const earlier = [...files.manifests, ...others].filter(({ object }) => object.kind !== 'Namespace');
  for (const { id, entry, isPodNetwork, chart } of releasesOf(config, files.charts)) {
    const manifests = chart?.manifests ?? [];
    const problems = [...twice(manifests, earlier), ...(isPodNetwork ? withoutProxyProblems(manifests, config) : [])];
    if (problems.length > 0)
      throw new KeelsonError(
        'kube.manifest',
        `the objects of the release ${id} cannot be used:\n${problems.join('\n')}`,
        {
          where: entry.values ?? entry.chart,
          action: `Correct the chart’s values${entry.values === undefined ? '' : ` in ${entry.values}`}, or correct cluster.yaml. To see the chart’s default values, run helm show values ${pathWord(entry.chart)}.`,
        },
      );
    earlier.push(...manifests);
  }
}

export function withoutProxyProblems(manifests: readonly KubeManifest[], config: ClusterConfig): string[] {
  return config.spec.network.withoutKubeProxy === true
    ? apiAddressProblems(manifests, controlPlaneEndpoint(config))
    : [];
}

/**
 * Returns the problems in Helm charts. They are only warnings, because they may be false alarms in the real cluster:
 * - A chart may choose its API versions according to what the cluster supports.
 * - A chart's unexpected pod subnet may have no effect, because a pod network that is already running keeps its subnet.
 */
export function chartWarnings(config: ClusterConfig, files: OperatorFiles): readonly Finding[] {
  return releasesOf(config, files.charts).flatMap((release) => {
    const { id, isPodNetwork, chart: { manifests = [], repeatedKeys = [] } = {} } = release;
    const ofObjects = [
      ...(isPodNetwork ? networkMistakes(config, manifests) : []),
      ...apiProblems(manifests, config.spec.kubernetesVersion),
    ].map((problem) =>
      finding('kube.manifest', 'warning', `${id}: ${problem}`, {
        action: 'Correct the chart’s values, unless the release already runs with them.',
      }),
    );
    const ofValues = repeatedKeys.map((where) =>
      finding('kube.chart', 'warning', `${where}: repeats a key, so helm ignores its earlier value`, {
        action: 'Merge the two entries.',
      }),
    );
    return [...ofObjects, ...ofValues, ...undefinedApis(config, files, release)];
  });
}

/** Warns of each API that a chart needs, and that nothing defines before the chart is installed. */
function undefinedApis(
  config: ClusterConfig,
  files: OperatorFiles,
  { id, isPodNetwork, chart }: HelmRelease,
): readonly Finding[] {
  if (chart?.neededApis === undefined || chart.neededApis.length === 0) return [];
  const addons = addonsOf(config, files, []);
  const before = isPodNetwork
    ? []
    : addons.slice(
        0,
        addons.findIndex(({ entry }) => entry === id),
      );
  const charts = releasesOf(config, files.charts).filter(
    (one) => one.id !== id && (one.isPodNetwork || before.some(({ entry }) => entry === one.id)),
  );
  const groups = [
    ...files.manifests,
    ...before.flatMap(({ manifests }) => manifests),
    ...charts.flatMap((one) => [...(one.chart?.crds ?? []), ...(one.chart?.manifests ?? [])]),
    ...chart.crds,
  ].flatMap(({ object }) => (object.kind === 'CustomResourceDefinition' ? [Object(object.spec).group] : []));
  const action = `Unless the cluster has that API already, list its CRDs ${isPodNetwork ? 'in spec.network.cni.manifests' : 'earlier in spec.addons'}, or switch off the values that need it.`;
  return chart.neededApis
    .filter((api) => !isBuiltIn({ apiVersion: api, kind: '' }) && !groups.includes(api.split('/')[0]))
    .map((api) =>
      finding(
        'kube.chart',
        'warning',
        `${id}: the chart needs the API ${api}, which no earlier entry of cluster.yaml defines`,
        { action },
      ),
    );
}

/** Returns a problem for each object that is defined twice, or also in `earlier`. */
export function twice(manifests: readonly KubeManifest[], earlier: readonly KubeManifest[] = []): string[] {
  const seen = new Map(earlier.map(({ object, where }) => [identityOf(object), where]));
  return manifests.flatMap(({ object, where }) => {
    const key = identityOf(object);
    const first = seen.get(key);
    if (first === undefined) seen.set(key, where);
    return first === undefined ? [] : [`${where}: ${object.kind} ${object.metadata.name}: is also at ${first}`];
  });
}
