import { type Chart, type HelmRelease, networkMistakes } from '../../desired/charts.ts';
import { isSettled } from '../../facts/kube-releases.ts';
import type { ReleasePreview } from '../../facts/release-preview.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { liveCluster } from '../../state/cluster-view.ts';

/** Returns the first reason why helm must not run for one of these releases; otherwise null. */
export function chartRefusal(view: View, releases: readonly HelmRelease[]): Finding | null {
  for (const release of releases) {
    const fact = liveCluster(view)?.releases?.get(release.id);
    const preview = fact?.preview;
    if (release.chart === undefined || isSettled(release.chart, fact)) continue;
    const refusal =
      (release.isPodNetwork ? ofPodNetwork(view, release, release.chart, preview?.deployed) : null) ??
      ofDryRun(release, preview?.failure ?? '');
    if (refusal !== null) return refusal;
  }
  return null;
}

function ofPodNetwork(
  { desired }: View,
  { id, entry }: HelmRelease,
  chart: Chart,
  deployed: ReleasePreview['deployed'],
): Finding | null {
  const nameOf = ({ title }: { title: string }) => title.split(' ')[0];
  if (deployed !== undefined && nameOf(deployed) !== nameOf(chart))
    return finding(
      'config.cni',
      'error',
      `the pod network’s Helm release ${id} has the chart ${deployed.title}, but cluster.yaml names a different chart, ${chart.title}`,
      {
        action:
          'Name the installed chart in cluster.yaml. To replace the pod network, give the new release another name.',
      },
    );
  // The chart's pod subnet is normally compared with the one in cluster.yaml. The check is skipped if the installed release already uses a different subnet,
  // because the pods have their addresses from it. It is also skipped when no API server answers, because the installed release is then unknown.
  const isUnseen = desired.cluster.phase === 'handed-over' && deployed === undefined;
  if (
    isUnseen ||
    desired.cluster.seed !== null ||
    networkMistakes(desired.config, deployed?.manifests ?? []).length > 0
  )
    return null;
  const [problem] = networkMistakes(desired.config, chart.manifests);
  const action = `Correct ${entry.values ?? 'the chart’s values'}. If Cilium has the wrong pod subnet, set ipam: { mode: kubernetes } there: Cilium then uses the cluster’s pod subnet.`;
  return problem === undefined
    ? null
    : finding('kube.manifest', 'error', `the release ${id} would not work: ${problem}`, { action });
}

function ofDryRun({ id, entry: { name, namespace } }: HelmRelease, failure: string): Finding | null {
  if (failure.includes('current release manifest'))
    return finding(
      'kube.chart',
      'error',
      `helm cannot upgrade the release ${id}, because it has objects of an API that the cluster no longer serves`,
      {
        action: `Run helm mapkubeapis ${name} -n ${namespace}, a plug-in that corrects the release’s record.`,
      },
    );
  const object = /([^:]+) exists and cannot be imported/.exec(failure)?.[1]?.trim().replace(' in namespace ""', '');
  if (object === undefined) return null;
  return finding('kube.foreign', 'error', `${object} exists, and does not belong to the release ${id}`, {
    action: `Remove the chart from cluster.yaml, or delete the object. To hand it over to helm, give it the label app.kubernetes.io/managed-by=Helm, and the annotations meta.helm.sh/release-name=${name} and meta.helm.sh/release-namespace=${namespace}.`,
  });
}
