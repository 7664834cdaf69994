import { trustedPublicKeys } from '../../../desired/key-rotation.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { publicKeySha256 } from '../../../model/x509.ts';
import { rankOf } from '../../../ports/rotation.ts';
import { clusterKeyNames } from '../../../ports/vault.ts';
import { markOn, type RotationMark } from '../../../state/keys/key-files.ts';

/**
 * Refuses an outdated copy of the vault: since the copy was made, a rotation of Kubernetes' keys has begun, or has moved on to a later pass. With such a copy,
 * keelson would give a control plane keys that the other control planes no longer trust.
 */
export function oldKeys(view: View): Finding[] {
  const applied = appliedInventory(view)?.hosts.filter(({ replaced }) => replaced !== true) ?? [];
  for (const { name: host } of applied) {
    const mark = markOn(view, host);
    if (mark === null || !isLater(view, mark)) continue;
    const message = `${host} has Kubernetes keys that differ from those in this copy of the vault: keys were rotated after the copy was made`;
    return [refusal('safety.vault-old', message, host)];
  }
  return [];
}

function isLater(view: View, mark: RotationMark): boolean {
  const { desired } = view;
  const { keyRotation } = desired;
  if (keyRotation?.begunAt === mark.begunAt) return rankOf(mark) > rankOf(keyRotation);
  if (keyRotation !== undefined && mark.begunAt > keyRotation.begunAt) return true;
  // If the rotation began before the last apply, only the key that signs is compared. A vault that was recovered during a rotation lacks the second trusted
  // key, but must not count as outdated.
  const isAfterApply = mark.begunAt > (appliedInventory(view)?.appliedAt ?? '');
  return clusterKeyNames.some((name) => {
    const known: readonly (string | null)[] = trustedPublicKeys(desired, name).map(publicKeySha256);
    const trusted = Array.isArray(mark.keys[name]) ? mark.keys[name] : [];
    return known.length > 0 && trusted.slice(0, isAfterApply ? 2 : 1).some((digest) => !known.includes(digest));
  });
}
