import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { quorumOf } from '../../model/quorum.ts';
import { minorOf } from '../../model/version.ts';
import { textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { VERSION } from '../render/stateful-set.ts';
import {
  etcdClusterFacts,
  hasStalePeerUrl,
  isCurrent,
  isReady,
  isRunning,
  lossOf,
  memberOf,
  podIn,
  statefulSetIn,
  whyMissing,
  whyNotReady,
} from '../state/set.ts';
import { findsItsLog } from '../state/settings.ts';
import { recreate } from './object.ts';
import { removeObject } from './writes.ts';

/**
 * Restarts stopped members with the new settings, because a rolling update would wait for these members for ever. `pods` is a comma-separated list. No serving
 * member is stopped.
 *
 * The step recreates the StatefulSet. The controller then forgets the old settings, and creates every missing pod with the new ones. Lowering the StatefulSet's
 * partition would update a stopped member too, but would also restart the members with higher ordinals.
 */
export const setMembersRestarted = defineStep<{ pods: string }, { pods: string }, EtcdClusterView>({
  kind: 'set-members-restarted',
  risk: 'disruptive',
  settleMs: 600_000,
  parse: textParams('pods'),
  title: () => 'start the stopped members with the new settings',
  reads: () => ['kube'],
  judge: ({ pods }, view): StepVerdict => {
    const stopped = outdatedAmong(pods, view);
    const refused = stopped.length === 0 ? null : unfit(view, stopped);
    if (refused !== null) return { is: 'blocked', finding: refused };
    if (stopped.length > 0)
      return {
        is: 'needed',
        changes: stopped.map((pod) => ({
          summary: `restart ${pod.metadata.name}, which does not run: ${whyNotReady(pod)}`,
        })),
        effect:
          'All members keep their data. Running members are not restarted now: they get the new settings when their pods are recreated.',
      };
    const waiting = pods.split(',').filter((pod) => !isReady(podIn(view, pod)) && !needsLaterPlan(view, pod));
    if (waiting.length === 0) return { is: 'satisfied' };
    return {
      is: 'needed',
      changes: waiting.map((pod) => ({ summary: `${pod} is not ready: ${whyMissing(view, pod)}` })),
    };
  },
  apply: async ({ pods }, ctx, view, on) => {
    const stopped = outdatedAmong(pods, view);
    if (stopped.length === 0) return;
    const { live } = statefulSetIn(view);
    const wanted = view.desired.objects.find(({ kind }) => kind === 'StatefulSet');
    if (live === null || wanted === undefined) throw new KeelsonError('internal', 'there is no StatefulSet to change');
    await recreate(ctx, on, live, wanted);
    for (const pod of stopped) {
      const { uid } = pod.metadata;
      await removeObject(ctx, on, pod, uid === undefined ? {} : { uid });
    }
  },
});

/**
 * Returns the pods that still have old settings and are not ready. Whether the container is running is ignored, because a crash-looping container also runs for
 * a moment after each start.
 */
function outdatedAmong(pods: string, view: EtcdClusterView): KubeObject[] {
  const outdated = pods.split(',').filter((pod) => !isCurrent(view, pod));
  return outdated.flatMap((pod) => podIn(view, pod) ?? []).filter((pod) => !isReady(pod));
}

/** Whether the member needs more than new settings to become ready: a later plan must replace it, promote it, change its peer URL or restore it. */
function needsLaterPlan(view: EtcdClusterView, pod: string): boolean {
  if (lossOf(view, pod) !== null || memberOf(view, pod)?.isLearner === true || hasStalePeerUrl(view, pod)) return true;
  const { config, standing } = view.desired;
  const withData = podNames(config, standing).filter((name) => lossOf(view, name) === null);
  return withData.length < quorumOf(standing) && isRunning(podIn(view, pod));
}

/** Refuses changes that are unsafe while restarting stopped members: moving the write-ahead log, or a minor upgrade when no member is ready. */
function unfit(view: EtcdClusterView, stopped: readonly KubeObject[]): Finding | null {
  const takeBack = (field: string, message: string): Finding =>
    finding('set.change', 'error', message, {
      action: `Revert the change to ${field}, and run keelson apply. Make that change when all members are ready.`,
    });
  const misled = stopped.find((pod) => !findsItsLog(view, pod))?.metadata.name;
  if (misled !== undefined)
    return takeBack(
      'spec.storage.wal',
      `${misled} does not run, and would not find its write-ahead log after the change of spec.storage.wal`,
    );
  const { version } = view.desired.config.spec;
  const present = statefulSetIn(view).live?.metadata.annotations?.[VERSION] ?? version;
  if (minorOf(present) === minorOf(version) || etcdClusterFacts(view).pods.some(isReady)) return null;
  return takeBack(
    'spec.version',
    `no member is serving requests, so the data cannot be saved before the upgrade to ${version}`,
  );
}
