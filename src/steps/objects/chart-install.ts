import type { Chart, HelmRelease } from '../../desired/charts.ts';
import { refOf } from '../../facts/kube-refs.ts';
import {
  chartRequest,
  isSettled,
  nextNumber,
  readRevisions,
  readWorkloads,
  unfinished,
} from '../../facts/kube-releases.ts';
import { hasAllPods } from '../../facts/kube-workloads.ts';
import { readCrds } from '../../facts/release-preview.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { sanitizedLine } from '../../model/text.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { rollsOut } from '../lib/rollout.ts';
import { waitUntil } from '../lib/wait.ts';
import { isCrdNeeded, NOT_SERVED_YET, releaseMask } from './chart-plan.ts';
import { correctPorts, leftCorrections, recordCorrections } from './chart-ports.ts';
import { protectDropped } from './dropped-objects.ts';
import { mustApply, mustRemove, START_MS, titleOf } from './manifest-changes.ts';

/**
 * How often helm is tried while the pod of an interrupted hook is still terminating. With 5 s between tries, this covers a pod's usual grace period of 30 s.
 */
const HOOK_TRIES = 8;

/**
 * Runs helm to install or upgrade a release that differs from cluster.yaml, and waits for the release's pods. `followsOthers` means that other objects were
 * applied before this release. Their webhooks or custom resource kinds may not be available yet, so helm is retried after such errors.
 */
export async function installChart(
  ctx: StepContext,
  call: KubeCall,
  view: View,
  release: HelmRelease,
  remove: readonly string[],
  followsOthers = false,
): Promise<void> {
  const { id, chart, entry } = release;
  const fact = liveCluster(view)?.releases?.get(id);
  if (chart === undefined) return;
  if (fact?.corrections !== undefined)
    await correctPorts(ctx, call, release, leftCorrections(fact), fact.revisions.at(-1)?.status === 'deployed');
  if (isSettled(chart, fact)) return;
  const crds = (await readCrds(release, ctx.kube, call)).filter((crd) => isCrdNeeded(crd, id));
  await mustApply(
    ctx,
    call,
    crds.map(({ sent }) => sent),
  );
  ctx.note(`helm installs ${chart.title} as ${id}`);
  const mask = releaseMask(view, id, chart);
  let [failure, tries] = [null as string | null, 0];
  await waitUntil(ctx, { withinMs: START_MS, everyMs: 5000, mayStop: true, tells: true }, async () => {
    failure = await runHelm(ctx, call, view, release, chart, remove);
    if (failure === null) return null;
    // helm deletes the pod of an interrupted hook, but does not always wait until it is gone.
    if (/\bhook .* already exists/is.test(failure) && ++tries < HOOK_TRIES)
      return 'waiting until the earlier hook is deleted';
    const mayPass = (followsOthers || crds.length > 0) && NOT_SERVED_YET.test(failure);
    return mayPass ? `waiting for earlier add-ons: ${sanitizedLine(mask(failure))}` : null;
  });
  if (failure !== null)
    throw new KeelsonError('kube.chart', `helm cannot install ${chart.title} as ${id}: ${mask(failure)}`, {
      action: `Correct what helm reports, in ${entry.values ?? 'the chart'} or in the cluster. Then run keelson apply again. helm history ${entry.name} -n ${entry.namespace} lists the revisions for a rollback.`,
    });
  // keelson does not wait for the pods when it first installs a pod network. They become ready only after the other nodes have joined.
  if (!release.isPodNetwork || fact?.revisions.some(({ status }) => status === 'deployed'))
    await awaitPods(ctx, call, view, release);
}

/** Returns helm's message if it fails; otherwise null. */
async function runHelm(
  ctx: StepContext,
  call: KubeCall,
  view: View,
  release: HelmRelease,
  chart: Chart,
  remove: readonly string[],
): Promise<string | null> {
  const revisions = await readRevisions(release, ctx.kube, call);
  const removed = unfinished(revisions);
  await mustRemove(
    ctx,
    call,
    removed.map(({ record }) => record),
  );
  const left = revisions.filter((revision) => !removed.includes(revision));
  const unprotected = await protectDropped(ctx, call, view, { release, chart, revisions: left, remove });
  if (unprotected !== null) return unprotected;
  const preview = liveCluster(view)?.releases?.get(release.id)?.preview;
  const corrections = await recordCorrections(ctx, call, release, preview, nextNumber(left));
  const result = await ctx.kube.installChart(call, chartRequest(release, chart, left, ctx.patience));
  if (corrections.length > 0) await correctPorts(ctx, call, release, corrections, result.is === 'ok');
  return result.is === 'ok' ? null : result.message;
}

/** Waits for the release's pods. helm's own wait is not used, because with it every DaemonSet would fail the release while one node is down. */
async function awaitPods(ctx: StepContext, call: KubeCall, view: View, release: HelmRelease): Promise<void> {
  const isNodeDown = [...(liveCluster(view)?.nodes.values() ?? [])].some(({ ready }) => !ready);
  const { name, namespace } = release.entry;
  const before = liveCluster(view)?.releases?.get(release.id)?.workloads ?? [];
  const kinds = [...(isNodeDown ? [] : ['DaemonSet']), 'Deployment', 'StatefulSet'];
  for (const workload of await readWorkloads(release, kinds, ctx.kube, call)) {
    const earlier = before.find(({ metadata }) => metadata.uid === workload.metadata.uid);
    if (earlier !== undefined && !hasAllPods(earlier))
      ctx.note(`not waiting for ${titleOf(workload)}, which lacked pods before`, 'important');
    else if (!(await rollsOut(ctx, call, refOf(workload))))
      throw new KeelsonError(
        'kube.chart',
        `helm has installed ${release.id}, but the pods of ${titleOf(workload)} do not become ready`,
        {
          action: `Run keelson status, or kubectl -n ${namespace} describe pods. Correct the values, or run helm rollback ${name} -n ${namespace}. The next keelson apply goes on without waiting for these pods.`,
        },
      );
  }
}
