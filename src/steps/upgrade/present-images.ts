import { type Bundle, WAY } from '../../desired/bundle.ts';
import { socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { advise, copyPresentBundle, runAgain } from '../../model/advice.ts';
import { KeelsonError } from '../../model/errors.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { factOf } from '../../state/fact.ts';
import { nodeImages } from '../../state/software/bundle-images.ts';
import { defineStep } from '../lib/types.ts';
import { importImages } from '../machine/software.ts';

/**
 * Provides the image of the cluster's current kube-proxy to a machine that joins during an upgrade. The bundle of the new version lacks this image. The machine
 * needs it, because kube-proxy is upgraded only after all control planes, and the pod network does not start without kube-proxy.
 */
export const presentImages = defineStep({
  kind: 'present-images',
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `fetch the cluster’s current kube-proxy image on ${on}`,
  reads: (_params, on) => [{ on, fact: 'images' }, { on, fact: 'files' }, 'kube'],
  judge: (_params, view, on) => {
    const image = liveCluster(view)?.kubeProxy?.image;
    if (image === undefined || factOf(view, on, 'images')?.includes(image) === true) return { is: 'satisfied' };
    const bundle = bundleWith(view, image);
    return { is: 'needed', changes: [{ summary: `${bundle === undefined ? 'pull' : 'import'} ${image}` }] };
  },
  apply: async (_params, ctx, view, on) => {
    const image = liveCluster(view)?.kubeProxy?.image;
    if (image === undefined) return;
    const bundle = bundleWith(view, image);
    if (bundle !== undefined) return importImages(ctx, view, on, nodeImages(bundle));
    const pulled = await ctx.host.run(pullImages(socketPath(view.desired.criSocket), [image]), ctx.signal);
    if (pulled.exitCode === 0) return;
    const message = `${on} cannot pull ${image}, which the cluster still uses during the upgrade. The machine needs this old version for its pod network, because kube-proxy is upgraded only after all control planes. The pull failed with: ${pulled.stderr.trim()}`;
    const { software } = view.desired;
    const advice =
      software.source === 'bundle'
        ? advise`${copyPresentBundle(`${software.bundle.directory}/${WAY}/present`)}, or let ${on} reach the registry. Then ${runAgain}.`
        : { action: `Let ${on} reach the registry, and run the same command again.` };
    throw new KeelsonError('upgrade.image', message, { host: on, ...advice });
  },
});

/**
 * Returns the bundle that contains the image. Searches the new version's bundle first, and then the bundles for the intermediate versions of the upgrade (in
 * its subfolder `way`).
 */
export function bundleWith({ desired: { software } }: View, image: string): Bundle | undefined {
  if (software.source !== 'bundle') return undefined;
  return [software.bundle, ...(software.way ?? [])].find(({ manifest }) =>
    manifest.images.some(({ name }) => name === image),
  );
}
