import { isAddonName } from '../../config/fields/addons.ts';
import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { type Addon, namedAddons } from '../../desired/addons.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { clusterOf } from '../../state/cluster-view.ts';
import { noApiServer } from '../kubernetes/control-plane/api-server.ts';
import { needed } from '../lib/compare.ts';
import { noParams } from '../lib/params.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { applyChange, mustApply, mustRemove, titleOf, unapplied } from './manifest-changes.ts';

/**
 * Applies `spec.addons` by server-side apply, and deletes a named add-on that is no longer listed. The step leaves objects alone that a GitOps program has taken
 * over. It never deletes the objects of a user's file, because they may hold data.
 */
export const addonsApplied = defineStep({
  kind: 'addons-applied',
  traits: { changesCluster: true, seenByApi: true, mayWait: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  parse: noParams,
  title: () => 'install the add-ons',
  reads: () => ['kube'],
  judge: (_params, view) => {
    const deleted = (clusterOf(view)?.addons?.left ?? []).map((object) => ({ summary: `delete ${titleOf(object)}` }));
    const applied = view.desired.addons.flatMap((addon) => changesOf(view, addon));
    const check = needed([...deleted, ...applied]);
    return applied.length === 0 ? { ...check, title: 'remove the add-ons that cluster.yaml no longer lists' } : check;
  },
  apply: async (_params, world, view) => {
    const cluster = clusterOf(view);
    if (cluster === null) return noApiServer(world, view);
    const call = { on: cluster.through, signal: world.signal };
    await mustRemove(world, call, cluster.addons?.left ?? []);
    for (const addon of view.desired.addons) await mustApply(world, call, missing(view, addon));
  },
});

function missing(view: View, { manifests }: Addon): readonly KubeManifest[] {
  const fact = clusterOf(view)?.addons;
  const own = manifests.filter(({ object }) => fact?.takenOver.has(keyOf(object)) !== true);
  return unapplied(own, fact?.applied);
}

function changesOf(view: View, addon: Addon): readonly Change[] {
  const { entry } = addon;
  const { software } = view.desired;
  const changes = missing(view, addon).map(applyChange);
  if (changes.length === 0 || !isAddonName(entry)) return changes;
  const { image } = namedAddons[entry];
  const lacks = software.source === 'bundle' && !software.bundle.manifest.images.some(({ name }) => name === image);
  const source = lacks ? ', which nodes must pull: the bundle lacks it (keelson bundle create --image)' : '';
  return [{ summary: `${entry} runs ${image}${source}` }, ...changes];
}
