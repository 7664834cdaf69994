import { addonEntries } from '../../config/fields/addons.ts';
import { apiAddressProblems } from '../../config/fields/cni-api-address.ts';
import { identityOf, type KubeManifest } from '../../config/fields/kube-manifests.ts';
import { apiProblems } from '../../config/fields/served-apis.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { addonManifests } from '../../desired/addons.ts';
import { networkMistakes, releasesOf } from '../../desired/charts.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import type { OperatorFiles } from '../../desired/operator-files.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';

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
          action: `Correct the chart’s values${entry.values === undefined ? '' : ` in ${entry.values}`}, or correct cluster.yaml. To see the chart’s default values, run helm show values ${entry.chart}.`,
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
export function chartWarnings(config: ClusterConfig, { charts }: OperatorFiles): readonly Finding[] {
  return releasesOf(config, charts).flatMap(({ id, isPodNetwork, chart: { manifests = [] } = {} }) =>
    [
      ...(isPodNetwork ? networkMistakes(config, manifests) : []),
      ...apiProblems(manifests, config.spec.kubernetesVersion),
    ].map((problem) =>
      finding('kube.manifest', 'warning', `${id}: ${problem}`, {
        action: 'Correct the chart’s values, unless the release already runs with them.',
      }),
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
