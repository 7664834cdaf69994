import { configDigest } from '../config/digest.ts';
import { plannedRules } from '../config/rules/planned.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { inventoryIn } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';

/** Whether the last apply already had each of the mistakes that `plannedRules` find in cluster.yaml. */
export function areMistakesApplied(view: View): boolean {
  const { desired, facts } = view;
  if (inventoryIn(view)?.configDigest === configDigest(desired.config)) return true;
  const applied = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value.applied : undefined;
  const mistakesIn = (config: ClusterConfig) =>
    plannedRules
      .flatMap((rule) => rule(config, desired.files.patches))
      .map(({ path, message }) => `${path.join()} ${message}`);
  const old = applied === undefined ? [] : mistakesIn(applied as ClusterConfig);
  return mistakesIn(desired.config).every((mistake) => old.includes(mistake));
}

/** Whether the kubelets must keep their configuration, because a patch cannot be read, or because cluster.yaml has a new mistake. */
export function keepsKubeletSettings(view: View): boolean {
  return (view.desired.files.unusable ?? []).some(({ input, isMistake }) =>
    input === 'settings' ? !areMistakesApplied(view) : input === 'patches' && !isMistake,
  );
}
