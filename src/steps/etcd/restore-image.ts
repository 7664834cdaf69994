import { socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { furtherImage, memberImage } from '../../state/etcd/restore-image.ts';
import { factOf } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { keepImages } from '../lib/keep-images.ts';
import { defineStep } from '../lib/types.ts';
import { importImages, missingImages } from '../machine/software.ts';

/** Pulls the further image that restores need, before an emergency does. A bundle brings it with its other images instead. */
export const restoreImage = defineStep({
  kind: 'restore-image',
  traits: { besideEtcd: true, mayWait: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `fetch the image for restores of etcd on ${on}`,
  reads: (_params, on) => (['images', 'manifests'] as const).map((fact) => ({ on, fact })),
  judge: (_params, view, on) => {
    const image = furtherImage(memberImage(view, on));
    const isThere = image === null || factOf(view, on, 'images')?.includes(image) === true;
    return verdictFor(isThere ? [] : [{ summary: `pull ${image}` }]);
  },
  apply: async (_params, ctx, view, on) => {
    const image = furtherImage(memberImage(view, on));
    if (image === null) return;
    await fetchRestoreImage(ctx, view, on, image);
    await keepImages(ctx, view, [image]);
  },
});

/** Gives the machine the image with which it restores, from the bundle or else from the registry. `ctr run` pulls nothing itself. */
export async function fetchRestoreImage(ctx: StepContext, view: View, on: HostId, image: string): Promise<void> {
  const { software, criSocket } = view.desired;
  if (software.source === 'bundle' && missingImages(view, on, software.bundle).some(({ name }) => name === image))
    return importImages(ctx, view, on, software.bundle);
  const { exitCode, stderr } = await ctx.host.run(pullImages(socketPath(criSocket), [image]), ctx.signal);
  if (exitCode === 0) return;
  const add =
    software.source === 'bundle'
      ? `Add it to the bundle, with keelson bundle create --image ${image}`
      : 'Let the machine reach a registry that has it';
  throw new KeelsonError('backup.restore-image', `${on} needs the image ${image} to restore etcd, and cannot pull it`, {
    host: on,
    output: stderr,
    action: `${add}, or load it there with ctr -n k8s.io images import. Then run the same command again.`,
  });
}
