import { imagesIn } from '../../desired/images.ts';
import { networkManifests } from '../../desired/network.ts';
import { socketPath } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { flannelParts } from '../../render/flannel.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { factOf } from '../../state/fact.ts';
import { networkChange, REPLACED_BY } from '../../state/network/network-change.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { bundledImages } from '../machine/software.ts';
import { mustRemove, titleOf } from '../objects/manifest-changes.ts';

/** Pulls the images of the next pod network while the old one still runs, so that a missing image causes no outage. */
export const networkImages = defineStep({
  kind: 'pod-network-images',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `pull the images of the new pod network on ${on}`,
  reads: (_params, on) => [{ on, fact: 'images' }],
  judge: (_params, view, on) => verdictFor(missingImages(view, on).map((image) => ({ summary: `pull ${image}` }))),
  apply: async (_params, ctx, view, on) => {
    const pull = pullImages(socketPath(view.desired.criSocket), missingImages(view, on));
    const { exitCode, stderr } = await ctx.host.run(pull, ctx.signal);
    if (exitCode === 0) return;
    throw new KeelsonError(
      'host.command-failed',
      `${on} cannot pull an image of the new pod network: ${stderr.trim()}`,
      {
        host: on,
        action: `Let ${on} reach the registry, or use a bundle with the image (keelson bundle create --addons). Then run the same command again.`,
      },
    );
  },
});

function missingImages(view: View, on: HostId): readonly string[] {
  const present = [...(factOf(view, on, 'images') ?? []), ...bundledImages(view)];
  return imagesIn(networkManifests(view.desired)).filter((image) => !present.includes(image));
}

/** Records both pod networks before either changes, so that an interrupted replacement can go on in either direction. */
export const networkChangeBegun = defineStep({
  kind: 'pod-network-change-begun',
  risk: 'safe',
  title: () => 'record in the vault that the pod network is being replaced',
  reads: () => ['vault'],
  judge: (_params, view) => {
    const change = networkChange(view);
    const isRecorded = change === null || (change.begun.length > 0 && change.isBack !== true);
    return verdictFor(isRecorded ? [] : [{ summary: `from ${change.from} to ${change.to}` }]);
  },
  apply: async (_params, ctx, view) => {
    const change = networkChange(view);
    if (change !== null) await record(ctx, view, change.from + REPLACED_BY + change.to);
  },
});

/** Ends a replacement. flannel's namespace goes only now, because an extension API server that is down would hold up its deletion, and with it the way back. */
export const networkChangeEnded = defineStep({
  kind: 'pod-network-change-ended',
  risk: 'safe',
  attempts: 2,
  title: () => 'finish the replacement of the pod network',
  reads: () => ['vault', 'kube'],
  judge: (_params, view) => {
    const change = networkChange(view);
    if (change === null) return { is: 'satisfied' };
    const deleted = namespaces(view).map((object) => `delete ${titleOf(object)}, with all that is left in it`);
    return verdictFor([...deleted, `record ${change.to} in the vault`].map((summary) => ({ summary })));
  },
  apply: async (_params, ctx, view) => {
    const [change, cluster] = [networkChange(view), liveCluster(view)];
    if (change === null) return;
    if (cluster === null) return retryWhenApiReady(ctx, view);
    await mustRemove(ctx, { on: cluster.through, signal: ctx.signal }, namespaces(view));
    await record(ctx, view, change.to);
  },
});

/** Returns flannel's namespace, unless cluster.yaml has objects in it. */
function namespaces(view: View) {
  const { desired } = view;
  if (networkChange(view)?.from !== 'flannel') return [];
  const used = [
    ...[...networkManifests(desired), ...desired.addons.flatMap(({ manifests }) => manifests)].map(
      ({ object }) => object.metadata.namespace,
    ),
    ...desired.releases.map(({ entry }) => entry.namespace),
  ];
  return flannelParts().filter(({ kind, metadata }) => kind === 'Namespace' && !used.includes(metadata.name));
}

async function record(ctx: StepContext, view: View, cni: string): Promise<void> {
  const before = appliedInventory(view);
  if (before?.settings !== undefined)
    await ctx.vault.saveInventory({ ...before, settings: { ...before.settings, cni } });
}
