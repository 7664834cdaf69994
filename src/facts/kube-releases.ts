import type { Chart, HelmRelease } from '../desired/charts.ts';
import type { ReleaseName } from '../desired/pod-network.ts';
import { KeelsonError } from '../model/errors.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { ownersOf } from '../model/managed-fields.ts';
import type { ChartRequest, KubeApi, KubeCall, KubeSelection } from '../ports/kube-api.ts';
import { listAll } from '../ports/kube-list.ts';
import { type PortCorrections, readCorrections } from './port-corrections.ts';
import type { ReleasePreview } from './release-preview.ts';

/** The label in which keelson records the digest of a Helm revision's chart and values. */
export const DIGEST = 'keelson.dev/digest';
/**
 * keelson writes a Helm revision's own number into this label when it creates the revision. helm copies all labels to later revisions. So the digest label
 * counts only if this label matches the revision's number.
 */
const REVISION = 'keelson.dev/revision';

/** Matches the field managers of programs that manage releases with Helm's library, such as Flux's helm-controller. */
const OTHER_TOOLS = /controller|fleet|terraform|pulumi/i;

export interface Revision {
  number: number;
  /** The revision's status, as Helm names it: `deployed`, `superseded`, `failed`, `pending-install`, `pending-upgrade` and so on. */
  status: string;
  /** The digest of chart and values; absent if keelson has not made this revision. */
  digest?: string;
  /** The Secret in which helm records the revision, without its data. */
  record: KubeObject;
}

export interface ReleaseFact {
  /** The oldest revision comes first. The list is empty if the release does not exist. */
  revisions: readonly Revision[];
  /** The DaemonSets and Deployments in the release's namespace that belong to it. */
  workloads: readonly KubeObject[];
  /** Set if a run has ended before it had corrected the ports that helm confuses. */
  corrections?: PortCorrections;
  /** Set while the release differs from cluster.yaml. */
  preview?: ReleasePreview;
}

/** Reads the releases from helm's own records, so that no helm is needed. Rejects if the API server refuses a list. */
export async function readReleases(
  releases: readonly HelmRelease[],
  kube: KubeApi,
  call: KubeCall,
): Promise<ReadonlyMap<string, ReleaseFact>> {
  const read = async (release: HelmRelease): Promise<[string, ReleaseFact]> => {
    const [revisions, workloads, corrections] = await Promise.all([
      readRevisions(release, kube, call),
      readWorkloads(release, ['DaemonSet', 'Deployment'], kube, call),
      readCorrections(release.entry, kube, call),
    ]);
    return [release.id, { revisions, workloads, ...(corrections && { corrections }) }];
  };
  return new Map(await Promise.all(releases.map(read)));
}

export async function readRevisions(
  { entry }: { entry: ReleaseName },
  kube: KubeApi,
  call: KubeCall,
): Promise<readonly Revision[]> {
  // Each record contains the whole chart, so only the labels are read.
  const selection = { namespace: entry.namespace, labels: `owner=helm,name=${entry.name}`, metadataOnly: true };
  const records = await mustList(kube, call, 'v1', 'Secret', selection);
  return records.map(revisionOf).toSorted((a, b) => a.number - b.number);
}

function revisionOf(record: KubeObject): Revision {
  const { version, status = '', [DIGEST]: digest, [REVISION]: made } = record.metadata.labels ?? {};
  return { number: Number(version), status, record, ...(digest !== undefined && made === version ? { digest } : {}) };
}

/** Reads the workloads of these kinds that helm has marked as the release's. */
export async function readWorkloads(
  { entry }: HelmRelease,
  kinds: readonly string[],
  kube: KubeApi,
  call: KubeCall,
): Promise<readonly KubeObject[]> {
  const selection = { namespace: entry.namespace, labels: 'app.kubernetes.io/managed-by=Helm' };
  const lists = await Promise.all(kinds.map((kind) => mustList(kube, call, 'apps/v1', kind, selection)));
  // An operator may copy helm's label and annotation to the workloads that it creates. Those workloads have an owner, and are left out.
  return lists
    .flat()
    .filter(
      ({ metadata }) =>
        metadata.annotations?.['meta.helm.sh/release-name'] === entry.name && metadata.ownerReferences === undefined,
    );
}

async function mustList(kube: KubeApi, call: KubeCall, apiVersion: string, kind: string, selection: KubeSelection) {
  const listed = await listAll(kube, call, { apiVersion, kind }, selection);
  if (listed.is === 'ok') return listed.objects;
  const message = `the API server does not list the ${kind}s of ${selection.namespace}: ${listed.message}`;
  throw new KeelsonError('kube.refused', message, { host: call.on });
}

/** Whether keelson has nothing to do for a Helm release: it is already deployed with the wanted chart and values, or somebody else manages it. */
export function isSettled(chart: Chart, fact: ReleaseFact | undefined): boolean {
  const { revisions = [], preview } = fact ?? {};
  if (preview?.takenOver !== undefined) return true;
  const last = revisions.at(-1);
  return (last?.status === 'deployed' && last.digest === chart.digest) || otherManager(revisions) !== null;
}

/** Returns the program that has taken the release over, or `helm` while somebody else's helm works on it. Returns null if keelson may change it. */
export function otherManager(revisions: readonly Revision[]): string | null {
  const last = revisions.at(-1);
  if (last === undefined || last.digest !== undefined || last.status === 'uninstalled') return null;
  const tool = ownersOf(last.record).find(({ manager }) => OTHER_TOOLS.test(manager));
  return tool?.manager ?? (/^(?:pending-|uninstalling)/.test(last.status) ? 'helm' : null);
}

/**
 * Returns the Helm revisions that keelson has left unfinished. Their records (Secrets) must be deleted before helm runs again. Otherwise helm would refuse to
 * run after an interrupted revision. After a failed installation it would upgrade, and so skip the chart's install hooks. The release's objects stay, and helm
 * recognises them by their annotations.
 */
export function unfinished(revisions: readonly Revision[]): readonly Revision[] {
  const isPending = ({ status }: Revision): boolean => status.startsWith('pending-');
  const neverRan = revisions.every((one) => one.digest !== undefined && (isPending(one) || one.status === 'failed'));
  return neverRan ? revisions : revisions.slice(-1).filter((one) => one.digest !== undefined && isPending(one));
}

/**
 * Returns the revision from which helm will upgrade the release; undefined if helm will install the release instead. If no revision is `deployed`, a failed one
 * counts too, because its pods may be running.
 */
export function upgradedRevision(revisions: readonly Revision[]): Revision | undefined {
  const last = revisions.findLast((revision) => !unfinished(revisions).includes(revision));
  if (last?.status === 'uninstalled') return undefined;
  return revisions.findLast(({ status }) => status === 'deployed') ?? last;
}

export function nextNumber(revisions: readonly Revision[]): number {
  return (revisions.at(-1)?.number ?? 0) + 1;
}

/** How long helm waits for each hook of a chart. This is helm's own default. */
const HOOK_MS = 300_000;

/** Returns the request with which helm installs the release's next revision. `revisions` are the existing ones. */
export function chartRequest(
  { entry }: HelmRelease,
  chart: Chart,
  revisions: readonly Revision[],
  patience = 1,
): ChartRequest {
  const { path, sha256, values, digest } = chart;
  const labels = { [DIGEST]: digest, [REVISION]: String(nextNumber(revisions)) };
  return {
    name: entry.name,
    namespace: entry.namespace,
    path,
    sha256,
    values,
    labels,
    isNew: upgradedRevision(revisions) === undefined,
    timeoutMs: HOOK_MS * patience,
  };
}
