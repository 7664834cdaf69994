import { addonFile } from '../desired/addons.ts';
import { hooksThatRun } from '../desired/hooks.ts';
import { APPLIED } from '../desired/network.ts';
import type { Desired } from '../desired/types.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { askFor, foundIn } from './kube-applied.ts';
import { keyOf } from './kube-refs.ts';

/**
 * Reads the Jobs and pods that an older keelson wrongly created from Helm or Argo CD hooks, such as uninstall hooks. The map is indexed by the key of each
 * hook's manifest.
 */
export async function readHooks(
  { config, files, addons }: Desired,
  kube: KubeApi,
  call: KubeCall,
): Promise<ReadonlyMap<string, KubeObject>> {
  const hooks = hooksThatRun([
    ...files.manifests,
    ...addons.flatMap(({ entry }) => addonFile(config, entry, files.addons)),
  ]);
  const own = foundIn(await askFor(hooks, kube, call)).filter(
    ({ found: { metadata } }) =>
      metadata.annotations?.[APPLIED] !== undefined && metadata.deletionTimestamp === undefined,
  );
  return new Map(own.map(({ sent, found }) => [keyOf(sent), found]));
}
