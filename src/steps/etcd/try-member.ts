import { socketPath } from '../../desired/paths.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import type { View } from '../../facts/types.ts';
import { replaysV2 } from '../../facts/upgrade/etcd-log.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import { tryArguments } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestCommand, manifestImage, manifestVersion } from '../../render/manifest.ts';
import { hasOtherRuntime } from '../../state/adoption/adopted.ts';
import { replayObstacle } from '../../state/etcd/etcd-change.ts';

/**
 * Tests a new manifest without disturbing the running member. Rejects when the machine cannot pull the image, or when etcd would not accept the arguments or
 * could not read its write-ahead log.
 */
export async function tryMember(ctx: StepContext, view: View, on: HostId, manifest: string): Promise<void> {
  const image = manifestImage(manifest);
  if (image === null) return;
  await refuseV2Requests(ctx, view, on, manifestVersion(manifest));
  // The test of etcd's arguments below needs containerd.
  if (hasOtherRuntime(view, on)) return;
  const socket = socketPath(view.desired.criSocket);
  await pullMemberImage(
    ctx,
    view,
    on,
    image,
    'Correct spec.etcd.imageTag or spec.etcd.imageRepository in cluster.yaml',
  );
  const { exitCode, stdout, stderr } = await ctx.host.run(
    tryArguments(socket, image, manifestCommand(manifest)),
    ctx.signal,
  );
  if (exitCode === 0) return;
  const output = `${stdout}\n${stderr}`.trim();
  throw new KeelsonError('etcd.ends', `etcd on ${on} rejects its new settings: ${exitReason(output.split('\n'))}`, {
    host: on,
    output,
  });
}

/** Pulls the image unless the machine has it. If the pull fails, the error's advice begins with `way`, such as "Put IMAGE into the registry". */
export async function pullMemberImage(
  ctx: StepContext,
  view: View,
  on: HostId,
  image: string,
  way: string,
): Promise<void> {
  const pulled = await ctx.host.run(pullImages(socketPath(view.desired.criSocket), [image]), ctx.signal);
  if (pulled.exitCode === 0) return;
  // The error is in the last line, because ctr may print warnings before it.
  const why = pulled.stderr.trim().split('\n').at(-1) ?? '';
  throw new KeelsonError('etcd.ends', `${on} cannot get the image ${why.replace(': ctr: ', ': ')}`, {
    host: on,
    action: `${way}, or bring the image to ${on} (ctr -n k8s.io images import FILE). Then run the same command again.`,
  });
}

/** Rejects when the member is about to become etcd 3.7, and would crash on the v2 requests that etcd 3.5 has left in its write-ahead log. */
export async function refuseV2Requests(ctx: StepContext, view: View, on: HostId, to: string | null): Promise<void> {
  const obstacle = to === null ? null : replayObstacle(view, on, to);
  if (obstacle === null || !(await replaysV2(ctx.host, view, ctx.signal))) return;
  throw new KeelsonError('upgrade.etcd', obstacle.message, { host: on, action: obstacle.action });
}
