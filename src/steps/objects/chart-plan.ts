import type { Mask } from '../../desired/chart-mask.ts';
import type { Chart, HelmRelease } from '../../desired/charts.ts';
import { imagesIn } from '../../desired/images.ts';
import { APPLIED } from '../../desired/network.ts';
import { isSettled, otherManager, type Revision, unfinished, upgradedRevision } from '../../facts/kube-releases.ts';
import { type ChartCrd, OF_RELEASE } from '../../facts/release-preview.ts';
import type { View } from '../../facts/types.ts';
import { isMap } from '../../model/fields.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { joinWords, sanitizedLine } from '../../model/text.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import type { Change, Risk } from '../lib/types.ts';
import { chartObjectChanges } from './chart-objects.ts';
import { leftCorrections, portsNamed } from './chart-ports.ts';
import { deletionOf } from './dropped-objects.ts';
import { titleOf } from './manifest-changes.ts';

/** A line of a plan, with the risk that it brings. */
export type ChartChange = Change & { risk?: Exclude<Risk, 'safe'> };

/**
 * Matches helm's errors for an unknown kind or a failed webhook call. Such an error may be temporary, because an earlier add-on may be about to provide the
 * kind or the webhook.
 */
export const NOT_SERVED_YET = /^(?!.*current release manifest).*(?:no matches for kind|failed calling webhook)/s;

/** Returns the plan's lines for a release. The list is empty if there is nothing to do. */
export function chartChanges(
  view: View,
  { id, chart }: HelmRelease,
  remove: readonly string[],
): readonly ChartChange[] {
  const fact = liveCluster(view)?.releases?.get(id);
  if (chart === undefined) return [];
  const ports = leftCorrections(fact).map((one) => ({
    summary: `correct ${portsNamed(one)}: helm confuses TCP and UDP, and the last apply did not finish`,
    risk: 'disruptive' as const,
  }));
  if (isSettled(chart, fact)) return ports;
  const { revisions = [], preview } = fact ?? {};
  const { deployed, failure, changes, dropped = [] } = preview ?? {};
  const mask = releaseMask(view, id, chart);
  const isNew = upgradedRevision(revisions) === undefined;
  const from = deployed === undefined || deployed.title === chart.title ? '' : `from ${deployed.title} to `;
  const summaries = [
    `helm ${isNew ? 'installs' : 'upgrades'} the release ${id}: ${from}${chart.title}`,
    ...lastRevision(revisions),
    ...(deployed === undefined ? [] : changedValues(deployed.settings, chart)),
    ...(failure === undefined || (isNew && NOT_SERVED_YET.test(failure))
      ? []
      : [`warning for ${id}: its dry run fails: ${sanitizedLine(mask(failure))}`]),
    ...unbundled(view, chart),
  ];
  return [
    ...ports,
    ...summaries.map((summary) => ({ summary })),
    ...hooksOf(chart, isNew ? 'install' : 'upgrade'),
    // If keelson cannot read the installed release, it cannot tell which objects will change. So any pod of the release may restart.
    ...(isNew || deployed !== undefined ? [] : [{ summary: 'its pods may restart', risk: 'disruptive' as const }]),
    ...(preview?.crds ?? chart.crds.map((sent) => ({ sent, live: null }))).flatMap((crd) => crdChanges(crd, id)),
    ...dropped.map((object) => deletionOf(object, remove)),
    ...(changes ?? (isNew ? chart.manifests.map(({ object }) => ({ sent: object, live: null })) : [])).flatMap((one) =>
      chartObjectChanges(one, deployed?.manifests ?? [], mask),
    ),
  ];
}

/** Returns the mask for both the new values of a release and its deployed ones. */
export function releaseMask(view: View, id: string, chart: Chart): Mask {
  const deployed = liveCluster(view)?.releases?.get(id)?.preview?.deployed;
  return (text) => chart.mask(deployed?.mask(text) ?? text);
}

/** Returns the highest risk of the changes; undefined if they are safe. */
export function riskOf(changes: readonly ChartChange[]): Risk | undefined {
  return (['destructive', 'disruptive'] as const).find((risk) => changes.some((change) => change.risk === risk));
}

export function withoutRisks(changes: readonly ChartChange[]): readonly Change[] {
  return changes.map(({ risk: _risk, ...change }) => change);
}

function lastRevision(revisions: readonly Revision[]): readonly string[] {
  const last = revisions.at(-1);
  if (last === undefined || last.status === 'uninstalled') return [];
  if (last.digest === undefined)
    return [`revision ${last.number} was made without keelson, and cluster.yaml replaces it`];
  if (last.status === 'deployed') return [];
  const removed = unfinished(revisions).includes(last) ? ': its record is deleted, and its objects stay' : '';
  return [`revision ${last.number} ${last.status === 'failed' ? 'has failed' : 'was interrupted'}${removed}`];
}

/** Describes which Helm values have changed. Shows only their keys, because the values may be passwords. */
function changedValues(before: ReadonlyMap<string, string>, { settings }: Chart): readonly string[] {
  const set = [...settings].filter(([key, digest]) => before.get(key) !== digest).map(([key]) => key);
  const unset = [...before.keys()].filter((key) => !settings.has(key));
  return [
    ...(set.length === 0 ? [] : [`new values for ${joinWords(set, 20)}`]),
    ...(unset.length === 0 ? [] : [`the chart’s defaults for ${joinWords(unset, 20)}`]),
  ];
}

function hooksOf({ hooks }: Chart, event: string): readonly ChartChange[] {
  const run = hooks
    .map(({ object }) => object)
    .filter(
      ({ kind, metadata }) =>
        ['Job', 'Pod'].includes(kind) && metadata.annotations?.['helm.sh/hook']?.includes(`-${event}`),
    );
  return run.map((object) => ({
    summary: `run the hook ${titleOf(object)}`,
    ...(event === 'upgrade' && { risk: 'disruptive' }),
  }));
}

function unbundled({ desired: { software } }: View, { manifests }: Chart): readonly string[] {
  if (software.source !== 'bundle') return [];
  const lacking = imagesIn(manifests).filter(
    (image) => !software.bundle.manifest.images.some(({ name }) => name === image),
  );
  return lacking.length === 0
    ? []
    : [`nodes must pull ${joinWords(lacking)}, which the bundle lacks (keelson bundle create --addons)`];
}

/**
 * Whether keelson applies a chart's CRD. keelson never overwrites a CRD that this release has not installed, because several charts include the same CRDs in
 * different versions.
 */
export function isCrdNeeded({ sent, live }: ChartCrd, id: string): boolean {
  const annotations = live?.metadata.annotations ?? {};
  return (
    live === null ||
    (annotations[OF_RELEASE] === id && annotations[APPLIED] !== sent.object.metadata.annotations?.[APPLIED])
  );
}

function crdChanges(crd: ChartCrd, id: string): readonly ChartChange[] {
  const { sent, live } = crd;
  if (live === null) return [{ summary: `create ${titleOf(sent.object)}` }];
  if (isCrdNeeded(crd, id)) return [{ summary: `change ${titleOf(sent.object)}`, risk: 'disruptive' }];
  if (live.metadata.annotations?.[OF_RELEASE] === id) return [];
  return [
    {
      summary: `leave ${titleOf(sent.object)} as it is; to upgrade it too, first annotate it with ${OF_RELEASE}=${id}`,
    },
  ];
}

/** Returns a warning for each release that keelson leaves to somebody else. */
export function releasesOfOthers(view: View): readonly Finding[] {
  return view.desired.releases.flatMap(({ id, entry: { name, namespace } }) => {
    const { revisions = [], preview } = liveCluster(view)?.releases?.get(id) ?? {};
    if (preview?.takenOver !== undefined) {
      const { manager, object } = preview.takenOver;
      const message = `keelson skips the release ${id}, because ${manager} manages its ${titleOf(object)}`;
      const action =
        'Make the change in that tool, and remove the chart from cluster.yaml, but leave the release installed. If the tool no longer manages the release, the guide “Helm charts” says how to take it back.';
      return [finding('kube.skipped', 'warning', message, { action })];
    }
    const manager = otherManager(revisions);
    if (manager === null) return [];
    if (manager !== 'helm')
      return [finding('kube.skipped', 'warning', `keelson skips the release ${id}, because ${manager} manages it`)];
    const action = `Wait for that command. If it is no longer running, run helm rollback ${name} -n ${namespace}, or helm uninstall if the release has never worked.`;
    return [
      finding(
        'kube.skipped',
        'warning',
        `keelson skips the release ${id}, because somebody else’s helm command has not finished`,
        { action },
      ),
    ];
  });
}

/** Warns of each release that the last apply listed, and cluster.yaml no longer does. A renamed release would otherwise look like a replacement. */
export function unlistedReleases({ desired, facts: { vault } }: View): readonly Finding[] {
  const applied = vault.is === 'known' && vault.value.is === 'open' ? vault.value.applied : undefined;
  const addons: unknown = Object(Object(applied).spec).addons;
  return (Array.isArray(addons) ? addons.filter(isMap) : []).flatMap(({ chart, name, namespace }) => {
    const id = `${String(namespace)}/${String(name)}`;
    if (chart === undefined || desired.releases.some((one) => one.id === id)) return [];
    const message = `cluster.yaml no longer lists the release ${id}, but keelson does not uninstall it: it goes on running`;
    // The objects of an unlisted release are not read, so a GitOps tool may be running them. helm would delete them all the same.
    const action =
      'If another tool has taken the release over, leave it installed. Otherwise the guide “Helm charts” says how to remove it. A release with another name or namespace is a second installation.';
    return [finding('kube.skipped', 'warning', message, { action })];
  });
}
