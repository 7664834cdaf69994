import { ETCD_SERVICE, installerPaths } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { podToService, serviceToPod } from '../../ports/commands/conversion/conversion.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { endStaticPod } from '../../ports/commands/reset/reset.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { isEtcdSystemdUnit } from '../../state/adoption/conversion.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { wantedEtcd } from '../../state/etcd/etcd-change.ts';
import { lacksSpace } from '../../state/etcd/etcd-disk-space.ts';
import { hasManifest, memberHealth } from '../../state/etcd/member-health.ts';
import { statusOf } from '../../state/etcd/member-status.ts';
import { factOf, isUp } from '../../state/fact.ts';
import { hostOf } from '../../state/keys/certificates.ts';
import { makeManifest, manifestDifference, memberCheck } from '../etcd/etcd-member.ts';
import { etcdStarts } from '../etcd/etcd-starts.ts';
import { resignLeadership } from '../etcd/leadership.ts';
import { tryMember } from '../etcd/try-member.ts';
import { awaitApiServer } from '../kubernetes/control-plane/api-server.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

const { converting, formerUnit } = installerPaths;

/**
 * Turns an etcd member that is a systemd service into a static pod, with the same data, member ID and URLs. If the pod does not become healthy, the step starts
 * the service again. The marker file `converting` exists during the conversion, so that a later run can finish or undo an interrupted conversion.
 */
export const etcdConverted = defineStep({
  kind: 'etcd-converted',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  // No API server stops: the API servers still use all etcd members, not only this one.
  stops: () => [],
  title: (_params, on) => `convert etcd on ${on} from ${ETCD_SERVICE} to a static pod`,
  reads: (_params, on) => [
    ...(['files', 'manifests', 'etcdData', 'units'] as const).map((fact) => ({ on, fact })),
    'etcd',
    'vault',
  ],
  judge: (_params, view, on) => {
    if (!isEtcdSystemdUnit(view, on)) return { is: 'satisfied' };
    const check = memberCheck(view, on, 'running');
    if (check.is === 'blocked') return check;
    if (hasManifest(view, on)) {
      const summary = `wait for the static pod that an interrupted run has placed, or start ${ETCD_SERVICE} again`;
      return { is: 'needed', changes: [...check.changes, { summary }] };
    }
    const obstacle = otherMinor(view, on) ?? lacksSpace(view, on);
    if (obstacle !== null) return { is: 'blocked', finding: obstacle };
    const changes = [
      { summary: `stop and mask ${ETCD_SERVICE}, and keep its file as ${formerUnit}` },
      ...manifestDifference(view, on, factOf(view, on, 'manifests').running),
      ...check.changes,
    ];
    const alone = view.desired.members.length === 1 ? 'The API is unavailable for up to two minutes. ' : '';
    const effect = `${alone}The member keeps its data and its ID. If the pod does not become healthy, the service starts again.`;
    return { is: 'needed', changes, effect };
  },
  apply: async (_params, ctx, view, on) => {
    if (!hasManifest(view, on)) await startPod(ctx, view, on);
    const failure = await failureOf(ctx, view, on);
    if (failure !== null) throw await rolledBack(ctx, view, on, failure);
    await runOrThrow(ctx, makeDirectory(view.desired.config.spec.etcd.dataDir, '700'));
    await runOrThrow(ctx, removePaths([converting]));
    if (liveCluster(view) !== null) await awaitApiServer(ctx, view);
  },
});

/**
 * Refuses to convert etcd from a systemd service to a static pod of another minor version. If the pod fails, the service is started again, and might not read
 * what the pod has written.
 */
function otherMinor(view: View, on: HostId) {
  const [wanted, running] = [wantedEtcd(view, on), statusOf(view, on)?.version];
  if (wanted === null || running === undefined || minorOf(wanted) === minorOf(running)) return null;
  return finding(
    'upgrade.etcd',
    'error',
    `${ETCD_SERVICE} on ${on} runs etcd ${running}, but the static pod that replaces it would run ${wanted}. The conversion to a pod must keep the minor version`,
    {
      host: on,
      action: `Set spec.etcd.imageTag to v${running}, and run the same command again. Change the version after the conversion.`,
    },
  );
}

async function startPod(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (!isUp(factOf(view, on, 'units').get(KUBELET)))
    throw new KeelsonError('etcd.ends', `the kubelet on ${on} does not run, so it could not start etcd’s pod`, {
      host: on,
      action: `Start ${KUBELET} there, and run the same command again.`,
    });
  const { config, text } = await makeManifest(ctx, view, on, 'running');
  await tryMember(ctx, view, on, text);
  if (memberHealth(view, on) === null) await resignLeadership(ctx, view, on);
  await placeFiles(ctx, view, on, [
    { path: paths.kubeadmConfig, content: config, mode: '600' },
    { path: paths.preparedManifest, content: text, mode: '600' },
    { path: converting, content: '', mode: '600' },
  ]);
  await runOrThrow(ctx, serviceToPod(ETCD_SERVICE, formerUnit, paths.preparedManifest, paths.manifest));
}

/** Waits for the static pod, and returns why it is not healthy; null when it is. */
async function failureOf(ctx: StepContext, view: View, on: HostId): Promise<KeelsonError | null> {
  try {
    await etcdStarts(ctx, view, on);
  } catch (error) {
    ctx.signal.throwIfAborted();
    return asKeelsonError(error);
  }
  const late = await untilHealthy(ctx, view, on);
  return late === null ? null : new KeelsonError('etcd.ends', `etcd’s pod on ${on} does not become healthy: ${late}`);
}

function untilHealthy(ctx: StepContext, view: View, on: HostId): Promise<string | null> {
  const endpoint = clientEndpoint(view.desired, hostOf(view, on).member);
  return waitUntil(ctx, { withinMs: 60_000, everyMs: 500, mayStop: false }, async () => {
    const read = await ctx.etcd.get(endpoint, 'keelson/cluster', ctx.signal, { linearizable: true });
    return read.is === 'ok' ? null : read.message;
  });
}

/** Undoes a failed conversion: removes etcd's static pod, and starts etcd's systemd service again. Returns the error to report. */
async function rolledBack(ctx: StepContext, view: View, on: HostId, failure: KeelsonError): Promise<KeelsonError> {
  const { dataDir } = view.desired.config.spec.etcd;
  ctx.note(`starting ${ETCD_SERVICE} again`, 'important');
  await runOrThrow(ctx, endStaticPod(paths.manifest, dataDir));
  await runOrThrow(ctx, podToService(ETCD_SERVICE, formerUnit, paths.manifest, dataDir));
  await runOrThrow(ctx, removePaths([converting]));
  const late = await untilHealthy(ctx, view, on);
  const state = late === null ? 'is healthy again' : `is started again, but is not healthy either: ${late}`;
  return new KeelsonError('etcd.ends', `${failure.message}. ${ETCD_SERVICE} ${state}`, {
    action: `Check that the kubelet on ${on} runs, and can get etcd’s image. Then run the same command again.`,
    ...failure.details,
    host: on,
  });
}
