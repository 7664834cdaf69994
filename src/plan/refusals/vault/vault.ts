import type { ErrorCode } from '../../../model/codes.ts';
import { type Finding, finding, refusal } from '../../../model/finding.ts';
import { isReleased } from '../../../state/adoption/release.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses every plan while the vault cannot be read. Without the vault, keelson does not know to which cluster the machines belong, or whether it may bootstrap
 * a new cluster. Also refuses plans after `keelson release` has handed the cluster back to kubeadm.
 */
export const vault: PlanRefusal = (view, intent) => {
  const { facts, desired } = view;
  if (facts.vault.is === 'unknown') return [unread(facts.vault)];
  // A reset needs no key: the unencrypted inventory shows to which cluster the machines belong.
  if (facts.vault.value.is === 'sealed' && intent.kind !== 'reset')
    return [finding(facts.vault.value.code, 'error', facts.vault.value.because, { action: facts.vault.value.action })];
  if (isReleased(view) && intent.kind !== 'release')
    return [refusal('release.begun', `keelson release has handed ${desired.cluster.name} back to kubeadm`)];
  return [];
};

function unread({ code = 'vault.unreadable', because }: { code?: ErrorCode; because: string }): Finding {
  // If only the identity (the key that decrypts the vault) is unreadable, the vault itself may be fine. So the message does not blame the vault.
  return refusal(code, code === 'vault.identity-unreadable' ? because : `the vault could not be read: ${because}`);
}
