import type { KubeObject } from '../../model/kube-object.ts';
import { quorumOf } from '../../model/quorum.ts';
import { hasLatest, isObserved, type SetView } from '../facts/view.ts';
import { claimsOf, podNames } from '../render/names.ts';
import {
  hasFailed,
  hasNewSettings,
  isCurrent,
  isReady,
  isRunning,
  lacksImage,
  lossOf,
  memberOf,
  podIn,
  setFacts,
  statefulSetIn,
  whyNotReady,
} from './set.ts';

/**
 * Returns the voters that do not run with their old settings, if a rolling update cannot give them the new ones. Such an update begins with the last member, and
 * restarts a member only while all others are ready. Returns none if so many members have lost their data that no settings bring the quorum back.
 */
export function stoppedByOldSettings(view: SetView): readonly string[] {
  const { config, founded, standing } = view.desired;
  const members = podNames(config, standing);
  const withData = members.filter((pod) => lossOf(view, pod) === null);
  const serves = setFacts(view).pods.some(isReady);
  if (!founded || standing === 1 || (!serves && withData.length < quorumOf(standing))) return [];
  const old = members.filter((pod) => !isCurrent(view, pod));
  // A pod that waits for a node is no fault of the settings, unless no member with these settings runs.
  const noneRuns = !serves && !old.some((pod) => isRunning(podIn(view, pod)));
  const stopped = old.filter(
    (pod) => withData.includes(pod) && !memberOf(view, pod)?.isLearner && (noneRuns || hasFailed(podIn(view, pod))),
  );
  return serves && stopped.every((pod) => pod === old.at(-1)) ? [] : stopped;
}

/** Whether a member looks for its log in the same place with the new settings. Otherwise it would seem to have lost its data. */
export function findsItsLog(view: SetView, name: string): boolean {
  const pod = podIn(view, name);
  const isApart =
    pod === undefined
      ? claimsOf(setFacts(view).claims, name).some(({ metadata }) => metadata.name.startsWith('etcd-wal-'))
      : hasLogVolume(pod);
  return isApart === (view.desired.config.spec.storage.wal !== undefined);
}

function hasLogVolume({ spec }: KubeObject): boolean {
  const { containers = [] } = (spec ?? {}) as {
    containers?: readonly { volumeMounts?: readonly { name: string }[] }[];
  };
  return containers.some(({ volumeMounts = [] }) => volumeMounts.some(({ name }) => name === 'etcd-wal'));
}

/**
 * Returns why the StatefulSet's latest settings may keep members from starting, while a rolling update is unfinished; null without such a doubt. Without a
 * quorum only a missing image counts, because then members may have stopped for any reason.
 */
export function doubtAboutSettings(view: SetView): string | null {
  const { live } = statefulSetIn(view);
  const { pods } = setFacts(view);
  if (live === null || !isObserved(live)) return null;
  const latest = pods.filter((pod) => hasLatest(live, pod));
  if (latest.length === pods.length || latest.some(isRunning)) return null;
  const serves = pods.some(isReady);
  const failed = latest.find((pod) => lacksImage(pod) || (serves && lossOf(view, pod.metadata.name) === null));
  if (failed !== undefined) return `${failed.metadata.name} does not start with them: ${whyNotReady(failed)}`;
  return serves && hasNewSettings(view) ? 'no member has run with them, and etcd.yaml has other ones' : null;
}
