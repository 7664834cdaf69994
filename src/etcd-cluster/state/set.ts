import { type KubeObject, withoutServerFields } from '../../model/kube-object.ts';
import type { PodStatus } from '../../model/kube-shapes.ts';
import { plainText } from '../../model/text.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { etcdIn, exitedWithoutData, isRunning } from '../facts/container.ts';
import { keyOf, type ObjectFact } from '../facts/objects.ts';
import { type EtcdClusterView, hasLatest, isReady, isTrue, type SetFacts } from '../facts/view.ts';
import { isReachedBy, peerUrl, podNames } from '../render/names.ts';
import { formOfPod } from '../render/tls-form.ts';

export interface SetObject extends KubeObject {
  spec: {
    replicas: number;
    template: { spec: { containers: readonly { args?: readonly string[] }[] } };
    updateStrategy?: { rollingUpdate?: { partition?: number } };
  };
}

const NOTHING: SetFacts = {
  objects: new Map(),
  pods: [],
  claims: [],
  others: [],
  secrets: new Map(),
  ca: null,
  sealed: null,
  rotation: null,
  trust: { now: null, wanted: null, missing: [] },
  late: [],
  storage: [],
  missingClasses: [],
  nodes: null,
  stranded: [],
  members: null,
  halt: null,
  versions: [],
  oldTrust: [],
  noPod: null,
  backup: null,
};

/** The StatefulSet annotation `RESTORING` identifies a restore in progress. `RESTORED` identifies the last finished restore. */
export const RESTORING = 'keelson.dev/restoring';
export const RESTORED = 'keelson.dev/restored';

/**
 * Returns what an interrupted restore has done to the volumes: `whole` when all are unchanged, `half` when some may have other data, null when there was no
 * such restore. Earlier versions of keelson recorded only that a restore had begun, which counts as `half`.
 */
export function leftByRestore(view: EtcdClusterView): 'whole' | 'half' | null {
  const { halt } = etcdClusterFacts(view);
  if (halt !== null) return halt === 'restore-begins' ? 'whole' : 'half';
  return statefulSetIn(view).live?.metadata.annotations?.[RESTORING] === undefined ? null : 'half';
}

/**
 * Whether voting members are prevented from running. Either the StatefulSet has too few replicas, or an interrupted restore still forbids all members to start.
 * Such a restore counts only if it has not changed any data.
 */
export function areVotersStopped(view: EtcdClusterView): boolean {
  const { live } = statefulSetIn(view);
  const { founded, standing } = view.desired;
  return founded && live !== null && (live.spec.replicas < standing || leftByRestore(view) === 'whole');
}

/** Whether a member's pod was deleted after an interrupted run had removed the StatefulSet, so that nothing creates the pod again. */
export function lacksController(view: EtcdClusterView): boolean {
  const { founded, standing } = view.desired;
  const { pods } = etcdClusterFacts(view);
  return founded && statefulSetIn(view).live === null && pods.length > 0 && pods.length < standing;
}

/**
 * Returns the facts from the Kubernetes API, or empty facts while they are unknown. No step is checked against the empty facts, because keelson refuses to
 * continue without the real ones.
 */
export function etcdClusterFacts({ facts }: EtcdClusterView): SetFacts {
  return facts.kube.is === 'known' ? facts.kube.value : NOTHING;
}

export function objectFact(view: EtcdClusterView, key: string): ObjectFact | undefined {
  return etcdClusterFacts(view).objects.get(key);
}

/** Returns the StatefulSet in its present state (`live`), and as it would be after an apply (`would`). Each is null when it does not exist. */
export function statefulSetIn(view: EtcdClusterView): { live: SetObject | null; would: SetObject | null } {
  const fact = objectFact(view, `StatefulSet ${view.desired.config.metadata.name}`);
  const would = fact?.is === 'known' ? fact.would : null;
  return { live: (fact?.live ?? null) as SetObject | null, would: would as SetObject | null };
}

/** Returns the expected state of the etcd once the StatefulSet is removed. */
export function withoutSet(view: EtcdClusterView): EtcdClusterView {
  const { kube } = view.facts;
  const key = `StatefulSet ${view.desired.config.metadata.name}`;
  const fact = objectFact(view, key);
  if (kube.is !== 'known' || fact === undefined) return view;
  const objects = new Map(kube.value.objects).set(key, { ...fact, live: null });
  return { ...view, facts: { kube: { ...kube, value: { ...kube.value, objects } } } };
}

export function podIn(view: EtcdClusterView, name: string): KubeObject | undefined {
  return etcdClusterFacts(view).pods.find(({ metadata }) => metadata.name === name);
}

/** Returns the message, or else the reason, of an object's status condition. It explains why the condition is not true. */
export function unmet({ status }: KubeObject, condition: string): string {
  const { conditions = [] } = (status ?? {}) as PodStatus;
  const found = conditions.find(({ type }) => type === condition);
  return found?.message ?? found?.reason ?? '';
}

/** Whether a pod has the configured settings: the StatefulSet's template is up to date, and the pod runs its latest revision. */
export function isCurrent(view: EtcdClusterView, name: string): boolean {
  const { live } = statefulSetIn(view);
  return live === null || (!hasNewSettings(view) && hasLatest(live, podIn(view, name)));
}

/** Whether the pod template of the StatefulSet has to change. */
export function hasNewSettings(view: EtcdClusterView): boolean {
  const { live, would } = statefulSetIn(view);
  if (live === null || would === null) return false;
  return JSON.stringify(live.spec.template) !== JSON.stringify(would.spec.template);
}

/** Whether the StatefulSet has to be deleted and created again, because its volume templates must change. */
export function isRecreated(view: EtcdClusterView): boolean {
  const fact = objectFact(view, `StatefulSet ${view.desired.config.metadata.name}`);
  return fact?.is === 'known' && fact.anew === true;
}

/** Returns why a member must move to new volumes; null when it can keep its current ones. */
export function movesBecause(view: EtcdClusterView, name: string): string | null {
  const gaps = etcdClusterFacts(view).storage.filter(({ pod, grows }) => pod === name && !grows);
  return gaps.length === 0 ? null : gaps.map(({ what }) => what).join('; ');
}

/** Returns all objects in the cluster that belong to this etcd, except the pods, which are deleted with their StatefulSet. */
export function standingObjects(view: EtcdClusterView): KubeObject[] {
  const { objects, claims, others } = etcdClusterFacts(view);
  const live = [...objects.values()].flatMap((fact) => (fact.live === null ? [] : [fact.live]));
  return [...live, ...claims, ...others];
}

/** Whether the kubelet cannot pull etcd's image. Its reasons are `ErrImagePull`, `ImagePullBackOff`, `ErrImageNeverPull` and `InvalidImageName`. */
export function lacksImage(pod: KubeObject): boolean {
  return etcdIn(pod)?.state?.waiting?.reason?.includes('Image') === true;
}

/** Whether an earlier etcd container of this pod has exited. */
export function hasExited(pod: KubeObject): boolean {
  return etcdIn(pod)?.lastState?.terminated !== undefined;
}

/** Whether etcd exits again and again. One exit does not count, because a restart of the node looks the same. */
export function isCrashing(pod: KubeObject): boolean {
  const { waiting, terminated } = etcdIn(pod)?.state ?? {};
  return waiting?.reason === 'CrashLoopBackOff' || (terminated !== undefined && hasExited(pod));
}

/** Matches the message with which etcd exits when its volume belongs to another user. */
const DENIED = /(?:\/data|\/wal)\S*: permission denied/;

/** Whether a member exits because it has no permission to write to its volume. */
export function isDenied(pod: KubeObject): boolean {
  const { state, lastState } = etcdIn(pod) ?? {};
  return !isRunning(pod) && [state, lastState].some((one) => DENIED.test(one?.terminated?.message ?? ''));
}

/**
 * Returns what a member has lost and cannot recover by itself: its data, the node with its volume, or its entry in etcd's member list. Returns null when
 * nothing is lost. A running member counts as having its data, even if the pod's status still shows the error of an earlier container.
 */
export function lossOf(view: EtcdClusterView, pod: string): 'data' | 'node' | 'membership' | null {
  const there = podIn(view, pod);
  if (isReady(there)) return null;
  const etcd = etcdIn(there);
  if (etcd?.state?.running === undefined) {
    if (etcdClusterFacts(view).stranded?.includes(pod) === true) return 'node';
    if (exitedWithoutData(there)) return 'data';
  }
  const isListed = etcdClusterFacts(view).members === null || memberOf(view, pod) !== undefined;
  return etcd === undefined || isListed ? null : 'membership';
}

/** Returns the members that a scale-down removes first, because they cannot vote: they are learners, have never started, or have lost their data or node. */
export function lostLeavers(view: EtcdClusterView): readonly string[] {
  const { config, standing } = view.desired;
  const leaving = podNames(config, standing).slice(config.spec.replicas);
  return leaving.filter((pod) => {
    const member = memberOf(view, pod);
    return member !== undefined && (member.isLearner || member.clientUrls.length === 0 || lossOf(view, pod) !== null);
  });
}

/** Returns why a pod is not ready, as the kubelet or the scheduler reports it. */
export function whyNotReady(pod: KubeObject | undefined): string {
  return whyNotStarted(pod) ?? 'it is starting';
}

/** Returns why a member is not ready, or why the controller cannot create its pod. */
export function whyMissing(view: EtcdClusterView, pod: string): string {
  const there = podIn(view, pod);
  return (there === undefined ? etcdClusterFacts(view).noPod : null) ?? whyNotReady(there);
}

/** Returns why the etcd container does not run; null when it runs, or when no reason is known. */
export function whyNotStarted(pod: KubeObject | undefined): string | null {
  if (pod === undefined) return 'there is no pod yet';
  if (isDenied(pod)) return 'it may not write to its volume, which belongs to another user';
  const { reason, message } = etcdIn(pod)?.state?.waiting ?? {};
  // While an image cannot be pulled, the kubelet alternates between two messages that differ only in this prefix. Removing it keeps the text stable.
  const words = message?.replace(/^Back-off pulling image \S+: ErrImagePull: /, '');
  const known = words ?? reason ?? unmet(pod, 'PodScheduled');
  return known === '' ? null : plainText(known, 300);
}

/** Returns a pod's entry in etcd's member list. The entry is found by the peer URL, because a member has no name in the list before its first start. */
export function memberOf({ desired, facts }: EtcdClusterView, pod: string): EtcdMember | undefined {
  const members = facts.kube.is === 'known' ? facts.kube.value.members : null;
  return members?.find(({ peerUrls }) => isReachedBy(desired.config, pod, peerUrls));
}

/**
 * Whether etcd's member list has a peer URL for this member on which the member does not listen. This happens when a TLS change was interrupted just before the
 * member's restart, and somebody then applied older manifests.
 */
export function hasStalePeerUrl(view: EtcdClusterView, pod: string): boolean {
  const there = podIn(view, pod);
  const own = memberOf(view, pod);
  if (there === undefined || own === undefined || isReady(there) || !isRunning(there) || !isCurrent(view, pod))
    return false;
  return !own.peerUrls.includes(peerUrl(view.desired.config, pod, formOfPod(there).peers));
}

const FENCE = 'keelson.dev/fence';

/** Returns the object without the fields that the server and other programs write. */
export function cleaned(object: KubeObject): Readonly<Record<string, unknown>> {
  return withoutServerFields(object, [FENCE]);
}

export { isReady, isRunning, isTrue, keyOf };
