import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { factOf } from '../../state/fact.ts';
import { isMarked } from '../../state/owner.ts';
import { runsOtherContainerd } from '../../state/software/bundle-runtime.ts';
import { fileChanges } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { containerdService, previousFiles, restartService } from '../lib/service.ts';
import type { Change } from '../lib/types.ts';
import { importImages, missingImages, runtimeFiles } from '../machine/software.ts';
import { refreshView } from '../reboot/prepare-reboot.ts';

// Most Kubernetes minor versions use a new sandbox (pause) image, and containerd's config.toml names that image. A node gets the new config.toml during its
// upgrade. Otherwise the next apply would have to restart containerd on each node afterwards.

/** Returns the change of containerd's configuration that comes with the Kubernetes version `to`, if there is one. */
export function runtimeChanges(view: View, on: HostId, to: string): readonly Change[] {
  return nextConfig(view, on, to).length === 0
    ? []
    : [{ summary: `restart containerd with the new bundle’s ${paths.containerdConfig} (containers keep running)` }];
}

/** Gives containerd the configuration that comes with the Kubernetes version `to`. If this is interrupted, the next plan restarts containerd. */
export async function configureRuntime(ctx: StepContext, view: View, on: HostId, to: string): Promise<void> {
  const files = nextConfig(view, on, to);
  const { software } = view.desired;
  if (files.length === 0 || software.source !== 'bundle') return;
  // The new sandbox image is imported again if it is missing, because no pod starts without it. No pod has used this image yet, so the kubelet may have removed
  // it from a nearly full disk.
  const now = await refreshView(ctx, view, on);
  if (missingImages(now, on, software.bundle).length > 0) await importImages(ctx, now, on, software.bundle);
  await placeFiles(ctx, view, on, files);
  await restartService(ctx, view, containerdService, { previous: previousFiles(view, on, files) });
}

function nextConfig(view: View, on: HostId, to: string): readonly FileSpec[] {
  const { software, config } = view.desired;
  // A containerd other than the bundle's may not understand the bundle's configuration. Separate steps replace that containerd.
  if (software.source !== 'bundle' || to !== config.spec.kubernetesVersion || runsOtherContainerd(view, on)) return [];
  const files = factOf(view, on, 'files');
  if (!isMarked(files, paths.containerdConfig) || !isMarked(files, paths.containerdUnit)) return [];
  return runtimeFiles(view, on).filter(
    (spec) => spec.path === paths.containerdConfig && fileChanges(files, spec).length > 0,
  );
}
