import { type Component, staticPodComponents } from '../../desired/components.ts';
import { goneKubeletFlags } from '../../desired/kubernetes-versions.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { WriteCommand } from '../../ports/command.ts';
import { tryArguments, tryKubelet, tryServer } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestCommand, manifestImage, manifestMounts } from '../../render/manifest.ts';
import { factOf } from '../../state/fact.ts';
import { KUBELET_FLAG_FILES } from '../../state/nodes/kubelet-flags.ts';
import { needsManualInstall } from '../../state/software/awaited-programs.ts';
import { folderOf } from './new-manifests.ts';
import { nextKubeletConfig } from './next-kubelet-config.ts';

/** Runs a command that makes a program of the new version parse its arguments. If the program refuses them, rejects with the program's own error message. */
export async function parseOrThrow(
  ctx: StepContext,
  on: HostId,
  what: string,
  command: WriteCommand,
  action?: string,
): Promise<void> {
  const { exitCode, stdout, stderr } = await ctx.host.run(command, ctx.signal);
  if (exitCode === 0) return;
  const output = `${stdout}\n${stderr}`.trim();
  const message = `${what} on ${on} was tested before the upgrade, and rejects its current settings: ${exitReason(output.split('\n'))}`;
  throw new KeelsonError('upgrade.refused', message, {
    host: on,
    output,
    ...(action === undefined ? {} : { action }),
  });
}

/** Tests whether the components of the version `to` accept the arguments in their manifests. */
export async function tryComponents(
  ctx: StepContext,
  { desired }: View,
  on: HostId,
  manifests: Readonly<Record<Component, string>>,
  to: string,
): Promise<void> {
  const socket = socketPath(desired.criSocket);
  for (const name of staticPodComponents) {
    const text = manifests[name];
    const image = manifestImage(text);
    if (image === null) continue;
    ctx.note(`trying the arguments of ${name}`);
    const argv = manifestCommand(text);
    await parseOrThrow(ctx, on, `${name} ${to}`, tryArguments(socket, image, argv));
    // The API server is also started as a test, because it validates many settings only at startup.
    if (name === 'kube-apiserver')
      await parseOrThrow(ctx, on, `${name} ${to}`, tryServer(socket, image, manifestMounts(text), argv, ctx.patience));
  }
}

/**
 * Tests whether the new kubelet accepts the flags and the configuration with which systemd will start it. With preinstalled software, the test is skipped until the user has
 * installed the new kubelet.
 */
export async function tryKubeletConfig(ctx: StepContext, view: View, on: HostId, to: string): Promise<void> {
  const folder = folderOfKubelet(view, on, to);
  if (folder === null) return;
  // The advice names files on the machine, because cluster.yaml cannot set kubelet flags.
  const action = `Remove what the kubelet refuses from its flags on ${on}, which are in ${KUBELET_FLAG_FILES}. If it is a field of ${paths.nodeKubeletConfig}, correct it there, or correct spec.kubelet and apply that with the current version first. Then run the same command again.`;
  const trial = tryKubelet(folder, goneKubeletFlags(to), nextKubeletConfig(view, on, to));
  await parseOrThrow(ctx, on, `the kubelet ${to}`, trial, action);
}

function folderOfKubelet(view: View, on: HostId, to: string): string | null {
  if (view.desired.software.source !== 'preinstalled') return folderOf(to);
  const path = needsManualInstall(view, on, 'kubelet') ? undefined : factOf(view, on, 'tools').get('kubelet')?.path;
  return path?.replace(/\/[^/]*$/, '') ?? null;
}
