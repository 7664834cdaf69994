import type { KubeObject } from '../../model/kube-object.ts';
import { type EtcdClusterView, hasLatest, isObserved, revisionOf } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { formOfPod } from '../render/tls-form.ts';
import {
  etcdClusterFacts,
  hasExited,
  hasNewSettings,
  isCrashing,
  isCurrent,
  isReady,
  isRunning,
  lacksImage,
  lossOf,
  memberOf,
  podIn,
  statefulSetIn,
  whyNotReady,
} from './set.ts';

/**
 * Returns the members that are down because of their old settings, and that a rolling update would never reach. A rolling update begins with the voter of the
 * highest ordinal, and restarts a member only while all others are ready.
 */
export function stoppedByOldSettings(view: EtcdClusterView): readonly string[] {
  const { config, founded, standing } = view.desired;
  const members = podNames(config, standing);
  const down = members.filter((name) => !isReady(podIn(view, name)));
  if (!founded || standing === 1) return [];
  const old = members.filter((name) => !isCurrent(view, name));
  const isRolled = (name: string) =>
    down.length === 1 && name === old.at(-1) && memberOf(view, name)?.isLearner !== true;
  return old.filter((name) => lossOf(view, name) === null && !isRolled(name) && mayRestart(view, podIn(view, name)));
}

/**
 * Whether a restart with new settings might let the pod's member start. The result is false if the member is down only because its node is down: that member's
 * settings are known to work.
 */
function mayRestart(view: EtcdClusterView, pod: KubeObject | undefined): boolean {
  if (pod === undefined || isReady(pod)) return false;
  const ready = etcdClusterFacts(view).pods.filter(isReady);
  // New settings cannot help if they change the member's peer URL while no member is ready, because that change requires a quorum.
  if (ready.length === 0 && (formOfPod(pod).peers === 'tls') !== (view.desired.tls.peers === 'tls')) return false;
  const member = memberOf(view, pod.metadata.name);
  const hasNeverStarted = member?.isLearner === false && member.clientUrls.length === 0 && !isRunning(pod);
  const isProven = ready.some((other) => revisionOf(other) === revisionOf(pod));
  return lacksImage(pod) || hasNeverStarted || (isCrashing(pod) && !isProven);
}

/**
 * Whether this pod and etcd.yaml agree on where the write-ahead log is: on its own volume, or on the data volume. If they disagree, a restarted member would
 * not find its log, and would seem to have lost its data.
 */
export function findsItsLog(view: EtcdClusterView, { spec }: KubeObject): boolean {
  const { containers = [] } = (spec ?? {}) as {
    containers?: readonly { volumeMounts?: readonly { name: string }[] }[];
  };
  const isApart = containers.some(({ volumeMounts = [] }) => volumeMounts.some(({ name }) => name === 'etcd-wal'));
  return isApart === (view.desired.config.spec.storage.wal !== undefined);
}

/**
 * During an unfinished rolling update, returns a reason to suspect that members cannot start with the StatefulSet's latest settings; otherwise null. Without a
 * quorum, members may have stopped for any cause, so only a missing image counts as such a reason.
 */
export function doubtAboutSettings(view: EtcdClusterView): string | null {
  const { live } = statefulSetIn(view);
  const { pods } = etcdClusterFacts(view);
  if (live === null || !isObserved(live)) return null;
  const latest = pods.filter((pod) => hasLatest(live, pod));
  if (latest.length === pods.length || latest.some((pod) => isReady(pod) || (isRunning(pod) && !hasExited(pod))))
    return null;
  const serves = pods.some(isReady);
  const failed = latest.find((pod) => lacksImage(pod) || (serves && lossOf(view, pod.metadata.name) === null));
  if (failed !== undefined) return `${failed.metadata.name} does not start with them: ${whyNotReady(failed)}`;
  return serves && hasNewSettings(view)
    ? 'no member has run with these settings, and they differ from etcd.yaml'
    : null;
}
