import { KeelsonError } from '../../model/errors.ts';
import { finding } from '../../model/finding.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import { type EtcdClusterView, readPods } from '../facts/view.ts';
import { failedBootstrap } from '../state/bootstrap.ts';
import { statefulSetIn } from '../state/set.ts';
import { removeObject } from './writes.ts';

const GONE_MS = 180_000;
const POLL_MS = 500;

/**
 * Undoes a failed bootstrap after etcd.yaml has changed, so that a new bootstrap can start with the new settings. The StatefulSet must be removed, because its
 * controller does not update pods that have never been ready. A volume is removed only if it certainly has no data.
 */
export const setRebuilt = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-begun-anew',
  risk: 'disruptive',
  attempts: 3,
  settleMs: 60_000,
  title: () => 'restart the bootstrap, with the current settings',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict => {
    const failed = failedBootstrap(view);
    if (failed === null) return { is: 'satisfied' };
    const { name } = view.desired.config.metadata;
    if (failed.mayHoldData) {
      const action =
        'Restore the old spec.replicas, spec.tls and spec.storage.wal in etcd.yaml. Or remove this etcd with keelson reset, and create it again with keelson apply.';
      const message = `etcd.yaml was changed before the first keelson apply of ${name} had finished, and the members may already have stored data with the old settings`;
      return { is: 'blocked', finding: finding('set.change', 'error', message, { action }) };
    }
    return {
      is: 'needed',
      changes: [
        ...(statefulSetIn(view).live === null ? [] : [{ summary: `remove StatefulSet ${name}, and make it again` }]),
        ...failed.empty.map(({ metadata }) => ({
          summary: `remove PersistentVolumeClaim ${metadata.name}, which has never held data`,
        })),
      ],
    };
  },
  apply: async (_params, ctx, view, on) => {
    const { live } = statefulSetIn(view);
    const { empty = [] } = failedBootstrap(view) ?? {};
    if (live !== null) await removeObject(ctx, on, live);
    const wait = { withinMs: GONE_MS, everyMs: POLL_MS, mayStop: false };
    const why = await waitUntil(ctx, wait, async () => {
      const pods = await readPods(ctx.kube, { on, signal: ctx.signal }, view.desired.config);
      return pods.length === 0 ? null : `${pods.map(({ metadata }) => metadata.name).join(' and ')} still run`;
    });
    if (why !== null)
      throw new KeelsonError('kube.refused', `the etcd pods did not stop in time: ${why}`, {
        action: 'Run kubectl describe pod to see why. Then run the same command again.',
      });
    // `empty` lists the unbound PersistentVolumeClaims last. If this step is interrupted, they show the next run that too few members had a volume for a
    // quorum. This proves that etcd has stored no data.
    for (const claim of empty) await removeObject(ctx, on, claim);
  },
});
