import type { KubeObject } from '../../model/kube-object.ts';
import { type EtcdClusterView, hasLatest, isObserved, isReady } from '../facts/view.ts';
import { objectNames } from '../render/names.ts';
import { etcdClusterFacts, hasNewSettings, isRecreated, keyOf, objectFact, statefulSetIn } from './set.ts';
import { findsItsLog } from './settings.ts';

/** The volume claims of one bootstrap are assumed to be created within this time of each other. */
const TOGETHER_MS = 60_000;

interface FailedBootstrap {
  /** The PersistentVolumeClaims of the failed bootstrap whose volumes have never had data. Unbound claims come last. */
  empty: readonly KubeObject[];
  /** Whether the members may have stored data that no longer fits etcd.yaml, for example because `spec.replicas` has changed since the bootstrap began. */
  mayHoldData: boolean;
}

/** Whether every member has started at least once. etcd lists the names of its first members from the beginning, but their client URLs only after a start. */
function haveAllStarted(view: EtcdClusterView): boolean {
  const { members, pods } = etcdClusterFacts(view);
  const { replicas } = statefulSetIn(view).live?.spec ?? {};
  return members?.every(({ clientUrls }) => clientUrls.length > 0) ?? (pods.length === replicas && pods.every(isReady));
}

/** Whether etcd has reached a quorum, or all members have started. Such an etcd may have clients, so it is never stopped to repeat the bootstrap. */
function hasBegun(view: EtcdClusterView): boolean {
  return etcdClusterFacts(view).members !== null || haveAllStarted(view);
}

/**
 * Whether to mark the bootstrap as complete before all other steps. Once it is complete, a member that has never started can no longer start, and must be
 * replaced. So keelson waits for such a member first, unless its node is gone or etcd.yaml has changed.
 */
export function bootstrapEndsNow(view: EtcdClusterView): boolean {
  if (view.desired.founded || !hasBegun(view)) return false;
  return haveAllStarted(view) || (etcdClusterFacts(view).stranded ?? []).length > 0 || isOutdated(view);
}

/** Whether a bootstrap has begun and not ended. Volumes without either ConfigMap do not count, because they may be those of an etcd that was in use. */
export function isBootstrapping(view: EtcdClusterView): boolean {
  const { founded, config } = view.desired;
  return !founded && (objectFact(view, `ConfigMap ${objectNames(config).bootstrap}`)?.live ?? null) !== null;
}

/** Whether the StatefulSet or its pods differ from etcd.yaml. */
function isOutdated(view: EtcdClusterView): boolean {
  const { live } = statefulSetIn(view);
  const isOld = live !== null && isObserved(live) && etcdClusterFacts(view).pods.some((pod) => !hasLatest(live, pod));
  return isOld || wantsOthers(view) || hasNewSettings(view) || isRecreated(view);
}

/** Returns the expected state of the etcd once the bootstrap is marked as complete. */
export function afterBootstrap(view: EtcdClusterView): EtcdClusterView {
  const bootstrap = `ConfigMap ${objectNames(view.desired.config).bootstrap}`;
  const objects = view.desired.objects.filter((object) => keyOf(object) !== bootstrap);
  return { ...view, desired: { ...view.desired, founded: true, objects } };
}

/**
 * Detects an unfinished bootstrap that cannot finish because etcd.yaml has changed in the meantime. Returns its leftovers; null when there is no such
 * bootstrap.
 */
export function failedBootstrap(view: EtcdClusterView): FailedBootstrap | null {
  const { live } = statefulSetIn(view);
  const { claims, pods } = etcdClusterFacts(view);
  if (view.desired.founded || hasBegun(view)) return null;
  const unbound = claims.filter((claim) => !hasVolume(claim));
  if (live === null)
    return pods.length > 0 || unbound.length === 0 ? null : { empty: emptyOf(claims), mayHoldData: false };
  if (!isOutdated(view)) return null;
  const others = wantsOthers(view);
  const neverServed = neverHadQuorum(claims);
  return { empty: others && neverServed ? emptyOf(claims) : unbound, mayHoldData: others && !neverServed };
}

/** Whether the number of members, their peer URLs or the location of their write-ahead log have changed in etcd.yaml since the bootstrap began. */
function wantsOthers(view: EtcdClusterView): boolean {
  const { config } = view.desired;
  const fact = objectFact(view, `ConfigMap ${objectNames(config).bootstrap}`);
  if (statefulSetIn(view).live?.spec.replicas !== config.spec.replicas) return true;
  if (etcdClusterFacts(view).pods.some((pod) => !findsItsLog(view, pod))) return true;
  return (
    fact?.is === 'known' && fact.live !== null && JSON.stringify(fact.live.data) !== JSON.stringify(fact.would.data)
  );
}

function emptyOf(claims: readonly KubeObject[]): readonly KubeObject[] {
  return neverHadQuorum(claims)
    ? claims.toSorted((a, b) => Number(hasVolume(b)) - Number(hasVolume(a)))
    : claims.filter((claim) => !hasVolume(claim));
}

/**
 * Whether etcd can never have had a quorum, and so has stored no data: at most half of the members have ever had a volume. Returns false if some claims are
 * much newer than others, because the newer ones may have replaced claims whose volumes were lost.
 */
function neverHadQuorum(claims: readonly KubeObject[]): boolean {
  const data = claims.filter(({ metadata }) => metadata.name.startsWith('etcd-data-'));
  const times = data.map(({ metadata }) => Date.parse(String(metadata.creationTimestamp)));
  const areTogether = Math.max(...times) - Math.min(...times) <= TOGETHER_MS;
  return areTogether && data.filter(hasVolume).length <= data.length / 2;
}

export function hasVolume({ spec }: KubeObject): boolean {
  return (spec as { volumeName?: string } | undefined)?.volumeName !== undefined;
}
