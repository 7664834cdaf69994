import { nodeKubeletSettings } from '../../desired/hardening.ts';
import type { View } from '../../facts/types.ts';
import type { Fields } from '../../model/fields.ts';
import type { World } from '../../ports/world.ts';
import { at, leavesOf } from '../../render/fields.ts';
import { merge } from '../../render/merge.ts';
import { appliedSince, possiblyApplied } from '../../state/last-applied.ts';

/**
 * Records the kubelet and kube-proxy settings in the vault before any node gets them. cluster.yaml may change before the next apply, so only this record shows
 * which fields keelson has set.
 */
export async function recordLastApplied(world: World, view: View): Promise<void> {
  const kubelet = nodeKubeletSettings(view.desired.config);
  const { kubeProxy } = view.desired.config.spec;
  const known = possiblyApplied(view);
  if (namesAll(known.kubelet, kubelet) && namesAll(known.kubeProxy, kubeProxy)) return;
  const since = appliedSince(view);
  await world.vault.saveTold({
    kubelet: merge(since?.kubelet ?? {}, kubelet),
    kubeProxy: merge(since?.kubeProxy ?? {}, kubeProxy),
  });
}

function namesAll(known: Fields, fields: Fields): boolean {
  return leavesOf(fields).every((path) => at(known, path) !== undefined);
}
