import { gunzipSync } from 'node:zlib';
import pLimit from 'p-limit';
import { identityOf, type KubeManifest } from '../config/fields/kube-manifests.ts';
import { type Mask, maskOf } from '../desired/chart-mask.ts';
import { type Chart, type HelmRelease, renderedManifests, settingsOf } from '../desired/charts.ts';
import { stamped } from '../desired/network.ts';
import { canonicalJson } from '../model/canonical-json.ts';
import { asKeelsonError } from '../model/errors.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { afterUpgrade, confusedPorts } from './helm-merge.ts';
import { type Applied, type Asked, AT_A_TIME, askFor, foundIn } from './kube-applied.ts';
import type { KubeChangeFact } from './kube-changes.ts';
import { dryRunner } from './kube-dry-runs.ts';
import { gitOpsApplier } from './kube-owners.ts';
import { refOf } from './kube-refs.ts';
import { chartRequest, isSettled, type ReleaseFact, type Revision, upgradedRevision } from './kube-releases.ts';
import type { KubeFacts } from './types.ts';

/** The annotation of a CRD from a chart's `crds` directory. Its value is the id of the release for which keelson upgrades the CRD. */
export const OF_RELEASE = 'keelson.dev/release';

const WORKLOADS = ['DaemonSet', 'Deployment', 'StatefulSet'];

/** The revision of a Helm release that is currently deployed. */
interface Deployed {
  title: string;
  mask: Mask;
  settings: ReadonlyMap<string, string>;
  manifests: readonly KubeManifest[];
}

/** The next revision, according to helm's records and its dry run. */
interface NextRevision {
  deployed?: Deployed;
  /** The objects that helm renders in a server-side dry run. If that dry run has failed or was skipped, they come from `helm template`. */
  manifests: readonly KubeManifest[];
  /**
   * The release's objects that exist in the cluster but are not in the new revision. helm deletes them, unless the object in the cluster is annotated with
   * `helm.sh/resource-policy: keep`.
   */
  dropped: readonly KubeObject[];
  /** The reason why the dry run has failed. */
  failure?: string;
}

/** Everything that a plan shows about the change of a release. */
export interface ReleasePreview extends Omit<NextRevision, 'manifests'> {
  crds: readonly ChartCrd[];
  /** The objects that helm creates or patches, with their dry runs. Absent if the cluster's objects could not be read. */
  changes?: readonly KubeChangeFact[];
  /** Set if a GitOps tool applies an object of the release. helm would undo that tool's changes in all objects. */
  takenOver?: { manager: string; object: KubeObject };
}

export interface ChartCrd {
  sent: KubeManifest;
  live: KubeObject | null;
}

/**
 * Adds a preview of the changes to each Helm release that differs from cluster.yaml. A run reads the cluster many times. `before` holds the facts from an
 * earlier read, and their previews are reused. Rejects only when the signal is aborted.
 */
export async function withPreviews(
  facts: KubeFacts,
  before: KubeFacts | null,
  wanted: readonly HelmRelease[],
  kube: KubeApi,
  signal: AbortSignal,
): Promise<KubeFacts> {
  const { cluster } = facts;
  if (cluster?.releases === undefined) return facts;
  const call = { on: cluster.through, signal };
  const releases = new Map(cluster.releases);
  for (const release of wanted) {
    const [{ id, chart }, fact] = [release, releases.get(release.id)];
    if (chart === undefined || fact === undefined || isSettled(chart, fact)) continue;
    // Skips a release that is not installed and had no preview earlier in this run. That happens when the run has just created the cluster. The plan was made
    // without a preview, so none is needed now.
    if (before !== null && fact.revisions.length === 0 && before.cluster?.releases?.get(id)?.preview === undefined)
      continue;
    const preview =
      before?.cluster?.releases?.get(id)?.preview ??
      (await previewOf(release, chart, fact, kube, call).catch((error: unknown) => {
        signal.throwIfAborted();
        return { failure: asKeelsonError(error).message, crds: [], dropped: [] };
      }));
    releases.set(id, { ...fact, preview });
  }
  return { ...facts, cluster: { ...cluster, releases } };
}

async function previewOf(
  release: HelmRelease,
  chart: Chart,
  { revisions }: ReleaseFact,
  kube: KubeApi,
  call: KubeCall,
): Promise<ReleasePreview> {
  const [{ manifests, ...next }, crds] = await Promise.all([
    nextRevision(release, chart, revisions, kube, call),
    readCrds(release, kube, call),
  ]);
  const answers = await askFor(manifests, kube, call);
  const dropped = next.dropped.map((found) => ({ sent: found, found }));
  const takenOver = takeoverOf([...foundIn(answers), ...dropped], revisions);
  if (takenOver !== undefined) return { takenOver, crds: [], dropped: [] };
  return { ...next, crds, changes: await changesOf(answers, next.deployed, kube, call) };
}

/** Finds an object that a GitOps tool has applied since keelson last deployed the release. It does not matter how long ago that was. */
function takeoverOf(objects: readonly Applied[], revisions: readonly Revision[]): ReleasePreview['takenOver'] {
  const own = revisions.findLast(
    ({ digest, status }) => digest !== undefined && /^(?:deployed|superseded)$/.test(status),
  );
  const since = own?.record.metadata.creationTimestamp;
  const isInstalled = (revisions.at(-1)?.status ?? 'uninstalled') !== 'uninstalled';
  // Namespaces are shared, so their manager says nothing about the release. Without a release, only a workload shows that the tool runs this chart. Any other
  // object may just have the same name, which helm's dry run refuses.
  return objects
    .filter(({ found: { kind } }) => (isInstalled ? kind !== 'Namespace' : WORKLOADS.includes(kind)))
    .flatMap((one) => {
      const manager = gitOpsApplier(one, typeof since === 'string' ? since : '');
      return manager === undefined ? [] : [{ manager, object: one.sent }];
    })[0];
}

async function changesOf(
  answers: readonly Asked[],
  deployed: Deployed | undefined,
  kube: KubeApi,
  call: KubeCall,
): Promise<readonly KubeChangeFact[]> {
  const old = new Map(deployed?.manifests.map(({ object }) => [identityOf(object), object]));
  const tryOut = dryRunner(kube, call);
  const changes = await pLimit(AT_A_TIME).map(answers, async ({ sent, got }): Promise<KubeChangeFact[]> => {
    // An object that cannot be read may change in any way.
    if (got.is === 'refused') return [{ sent, live: sent, dryRun: got }];
    if (got.is !== 'ok') return [await tryOut({ sent, live: null })];
    const [live, before] = [got.object, old.get(identityOf(sent)) ?? {}];
    const patched = afterUpgrade(live, before, sent);
    const stays = canonicalJson(patched) === canonicalJson(live) && confusedPorts(live, before, sent).length === 0;
    return stays ? [] : [await tryOut({ sent, live }, patched)];
  });
  return changes.flat();
}

export async function nextRevision(
  release: HelmRelease,
  chart: Chart,
  revisions: readonly Revision[],
  kube: KubeApi,
  call: KubeCall,
): Promise<NextRevision> {
  const { namespace } = release.entry;
  const running = upgradedRevision(revisions);
  const [record, dryRun] = await Promise.all([
    running && kube.get(call, refOf(running.record)),
    // helm refuses a dry run after an interrupted revision.
    revisions.at(-1)?.status.startsWith('pending-')
      ? undefined
      : kube.previewChart(call, chartRequest(release, chart, revisions)),
  ]);
  const deployed = record?.is === 'ok' ? deployedIn(record.object, namespace) : undefined;
  const manifests = dryRun?.is === 'ok' ? renderedManifests(dryRun.manifest, namespace) : chart.manifests;
  const staying = new Set(manifests.map(({ object }) => identityOf(object)));
  const dropped = await askFor(
    deployed?.manifests.filter(({ object }) => !staying.has(identityOf(object))) ?? [],
    kube,
    call,
  );
  return {
    manifests,
    dropped: dropped.flatMap(({ sent, got }) => (got.is === 'ok' ? [got.object] : got.is === 'refused' ? [sent] : [])),
    ...(deployed === undefined ? {} : { deployed }),
    ...(dryRun?.is === 'failed' ? { failure: dryRun.message } : {}),
  };
}

/** Reads the live object of each CRD in the chart's `crds` directories. */
export async function readCrds(
  { id, chart }: HelmRelease,
  kube: KubeApi,
  call: KubeCall,
): Promise<readonly ChartCrd[]> {
  const wanted = (chart?.crds ?? []).map(({ object, where }) => {
    const annotations = { ...object.metadata.annotations, [OF_RELEASE]: id };
    return stamped({ object: { ...object, metadata: { ...object.metadata, annotations } }, where });
  });
  const answers = await askFor(wanted, kube, call);
  return wanted.flatMap((sent, n) => {
    const got = answers[n]?.got;
    // A CRD that cannot be read is left alone, because it may be somebody else's.
    return got === undefined || got.is === 'refused' ? [] : [{ sent, live: got.is === 'ok' ? got.object : null }];
  });
}

interface HelmRecord {
  chart?: { metadata?: { name?: string; version?: string } };
  config?: unknown;
  manifest?: string;
}

/** Decodes helm's record of a revision: compressed JSON in base64, which the Secret holds in base64 once more. */
export function deployedIn({ data }: KubeObject, namespace: string): Deployed {
  const encoded = Buffer.from((data as { release?: string } | undefined)?.release ?? '', 'base64').toString();
  const {
    chart,
    config,
    manifest = '',
  } = JSON.parse(gunzipSync(Buffer.from(encoded, 'base64')).toString()) as HelmRecord;
  return {
    title: `${chart?.metadata?.name} ${chart?.metadata?.version}`,
    mask: maskOf(config),
    settings: new Map(settingsOf(config)),
    manifests: renderedManifests(manifest, namespace),
  };
}
