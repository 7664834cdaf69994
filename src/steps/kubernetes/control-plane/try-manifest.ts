import type { Component } from '../../../desired/components.ts';
import { socketPath } from '../../../desired/paths.ts';
import { exitReason } from '../../../diagnosis/exit-reason.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { tryArguments, tryServer } from '../../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { manifestCommand, manifestImage, manifestMounts } from '../../../render/manifest.ts';

/**
 * Matches the log lines in which a component reports why it exits. If no line matches, the failure may come from the container runtime, for example because the
 * image is missing.
 */
const REFUSES = /^Error: |"command failed" err=/m;

/** Tests a component's new manifest while the current pod keeps running. Rejects when the component does not accept the new settings. */
export async function tryManifest(
  ctx: StepContext,
  { desired }: View,
  on: HostId,
  component: Component,
  manifest: string,
): Promise<void> {
  const image = manifestImage(manifest);
  if (image === null) return;
  const [socket, argv] = [socketPath(desired.criSocket), manifestCommand(manifest)];
  const command =
    component === 'kube-apiserver'
      ? tryServer(socket, image, manifestMounts(manifest), argv, ctx.patience)
      : tryArguments(socket, image, argv);
  const { exitCode, stdout } = await ctx.host.run(command, ctx.signal);
  if (exitCode === 0 || !REFUSES.test(stdout)) return;
  const why = exitReason(stdout.split('\n'));
  throw new KeelsonError(
    'kube.component-down',
    `${component} on ${on} refuses its new settings, and keeps running with the current ones: ${why}`,
    { host: on, output: stdout, action: 'Correct the setting in cluster.yaml, then run keelson apply again.' },
  );
}
