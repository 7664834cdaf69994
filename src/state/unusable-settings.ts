import { configDigest } from '../config/digest.ts';
import { unsafeArguments } from '../config/rules/component-arguments.ts';
import type { SettingMistake } from '../config/rules/component-settings.ts';
import { plannedRules } from '../config/rules/planned.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { mistakeFinding, settingMistakes } from '../desired/setting-mistakes.ts';
import { appliedInventory } from '../facts/inventory.ts';
import type { View } from '../facts/types.ts';
import type { Finding } from '../model/finding.ts';
import { appliedConfig } from './last-applied.ts';

/** Whether the last apply already had each of the mistakes that `plannedRules` find in cluster.yaml. */
export function areMistakesApplied(view: View): boolean {
  const { desired } = view;
  if (appliedInventory(view)?.configDigest === configDigest(desired.config)) return true;
  const applied = appliedConfig(view);
  const mistakesIn = (config: ClusterConfig) =>
    plannedRules
      .flatMap((rule) => rule(config, desired.files.patches))
      .map(({ path, message }) => `${path.join()} ${message}`);
  const old = applied === undefined ? [] : mistakesIn(applied);
  return mistakesIn(desired.config).every((mistake) => old.includes(mistake));
}

/** Whether the kubelets must keep their configuration, because a patch cannot be read, or because cluster.yaml has a new mistake. */
export function keepsKubeletSettings(view: View): boolean {
  return (view.desired.files.unusable ?? []).some(({ input, isMistake }) =>
    input === 'settings' ? !areMistakesApplied(view) : input === 'patches' && !isMistake,
  );
}

function certainMistakes({ desired }: View, config = desired.config): readonly SettingMistake[] {
  return settingMistakes(config, desired.files).filter(({ isDoubtful }) => !isDoubtful);
}

/** Returns the mistakes of `settingMistakes` that the cluster does not have yet. Without a record of the last apply, a running cluster may have all of them. */
export function newSettingMistakes(view: View): readonly SettingMistake[] {
  const all = certainMistakes(view);
  if (all.length === 0 || (appliedInventory(view) === undefined && view.desired.cluster.phase === 'new')) return all;
  const old = certainMistakes(view, appliedConfig(view)).map(({ message, key = message }) => key);
  // A cluster that keelson has created has no adopted flags, even if that record is missing.
  const { cluster, config } = view.desired;
  const isUnproven = cluster.adoptedAt === undefined && cluster.seed === null && appliedConfig(view) === undefined;
  const copied = isUnproven ? unsafeArguments(config, 'adopted').map(({ message }) => message) : [];
  return all.filter(({ message, key = message }) => !old.includes(key) || copied.includes(message));
}

/** Warns about the mistakes of a running cluster. The planner or the preflight checks refuse new ones, and the upgrade checks those of the next version. */
export function mistakeWarnings(view: View): readonly Finding[] {
  if (appliedInventory(view)?.kubernetesVersion !== view.desired.config.spec.kubernetesVersion) return [];
  const all = certainMistakes(view);
  if (all.length === 0) return [];
  const refused = newSettingMistakes(view).flatMap(({ refusesPlan, message }) => (refusesPlan ? message : []));
  return all.filter(({ message }) => !refused.includes(message)).map((one) => mistakeFinding(one, 'warning'));
}
