import { fullName } from '../../desired/images.ts';
import { socketPath } from '../../desired/paths.ts';
import { missingImage } from '../../diagnosis/component-cause.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import { kubeadmImages, withProgramsOf } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestImage } from '../../render/manifest.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { furtherImage } from '../../state/etcd/restore-image.ts';
import { imageName } from '../../state/software/bundle-images.ts';
import { imageSettings } from '../../state/software/upgrade-images.ts';
import { fetchRestoreImage } from '../etcd/restore-image.ts';
import { keepImages } from '../lib/keep-images.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { importImages, missingImages } from '../machine/software.ts';
import { folderOf, manifestFiles, type NewManifests } from './new-manifests.ts';
import { intermediateBundle } from './new-programs.ts';
import { proxyImage } from './proxy-upgraded.ts';

/** Pulls the images of the new version in advance. Otherwise the new pods would have to wait for the registry after the old pods have stopped. */
export async function pullNewImages(ctx: StepContext, view: View, made: NewManifests, to: string): Promise<void> {
  const texts = [...manifestFiles(made).values()];
  const proxy = liveCluster(view)?.kubeProxy === null ? [] : [proxyImage(view, to)];
  const images = [...texts.flatMap((text) => manifestImage(text) ?? []), ...proxy];
  if (images.length === 0) return;
  ctx.note(`pulling ${images.length === 1 ? 'an image' : `${images.length} images`}`);
  await runOrThrow(ctx, pullImages(socketPath(view.desired.criSocket), images));
  await keepImages(ctx, view, images);
}

/** Pulls the further image that the new etcd needs for restores and backups. An upgrade may stop halfway, and stay there for days. */
export async function pullRestoreImage(ctx: StepContext, view: View, on: HostId, etcdImage: string): Promise<void> {
  const further = furtherImage(etcdImage);
  if (further === null || view.desired.software.source === 'bundle') return;
  await fetchRestoreImage(ctx, view, on, further);
  await keepImages(ctx, view, [further]);
}

/** Pulls the CoreDNS and `pause` images of the new kubeadm, which no manifest names. This replaces kubeadm's preflight check `ImagePull`. */
export async function pullKubeadmImages(ctx: StepContext, view: View, on: HostId, to: string): Promise<void> {
  const { controlPlanes, criSocket, config } = view.desired;
  if (!controlPlanes.has(on) || liveCluster(view) === null) return;
  const listed = await runRead(
    ctx.host,
    withProgramsOf(folderOf(to), kubeadmImages(imageSettings(view, to))),
    ctx.signal,
  );
  const images = listed.stdout
    .split('\n')
    .filter((image) => ['coredns', 'pause'].includes(imageName(image)))
    .map(fullName);
  const { exitCode, stderr } = await ctx.host.run(pullImages(socketPath(criSocket), images), ctx.signal);
  if (exitCode === 0) return keepImages(ctx, view, images);
  if (config.spec.kubeadm.ignorePreflightErrors.some((name) => name.toLowerCase() === 'imagepull')) return;
  const { message, action } = missingImage(`failed to pull image ${stderr.trim()}`, `for kubeadm ${to}`, on);
  throw new KeelsonError('upgrade.kubeadm', message, { host: on, action, output: stderr });
}

/**
 * Imports or pulls the new version's images again if they have disappeared since the upgrade was prepared. On a nearly full disk, the kubelet removes all
 * unused images. `now` must be a view with fresh facts.
 */
export async function keepNewImages(
  ctx: StepContext,
  now: View,
  on: HostId,
  made: NewManifests,
  to: string,
): Promise<void> {
  const { software } = now.desired;
  if (software.source !== 'bundle') return pullNewImages(ctx, now, made, to);
  const bundle = intermediateBundle(now, to) ?? software.bundle;
  if (missingImages(now, on, bundle).length > 0) await importImages(ctx, now, on, bundle);
}
