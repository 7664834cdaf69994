import { type Finding, finding } from '../../model/finding.ts';
import type { Reseal } from '../../ports/vault.ts';
import { personText, recipientIn } from '../../state/removals.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Encrypts the vault again when the recipients in cluster.yaml have changed. The current user's identity always stays a recipient, even if the list omits it.
 * Other recipients are removed only if the list contains the current user's identity, because only then does the list count as complete.
 */
export const vaultReseal = defineStep({
  kind: 'vault-reseal',
  risk: 'safe',
  attempts: 2,
  title: () => 'encrypt the vault for the recipients of cluster.yaml',
  reads: () => ['vault'],
  judge: (_params, { facts, desired }) => {
    if (facts.vault.is === 'unknown') throw new Error('the vault is not known');
    const vault = facts.vault.value;
    if (vault.is !== 'open' || vault.reseal === null) return { is: 'satisfied' };
    const unclear = unclearRecipients(vault.reseal);
    if (unclear !== null) return { is: 'blocked', finding: unclear };
    const { add, remove } = vault.reseal;
    const who = (key: string): string => personText(recipientIn({ vault, config: desired.config }, key));
    return {
      is: 'needed',
      changes: [
        ...add.map((recipient) => ({ summary: `let ${who(recipient)} open the vault`, rights: true as const })),
        ...remove.map((recipient) => ({
          summary: `${who(recipient)} can no longer open the vault, but can still open old copies`,
          rights: true as const,
        })),
        { summary: 'seal the CA’s key and the cluster’s identity again' },
      ],
    };
  },
  apply: (_params, ctx) => ctx.vault.reseal(),
});

/**
 * Returns a finding when the recipient list would revoke somebody's access, but does not contain the current user. keelson cannot tell whether such a list is
 * complete.
 */
export function unclearRecipients({ remove, own, listed }: Reseal): Finding | null {
  if (remove.length === 0 || listed) return null;
  const message = `${remove.join(', ')} would lose access to the vault, because spec.vault.recipients does not list them. This may be a mistake, since the list also lacks your own public key`;
  const action = `To confirm that they lose access, add your own public key to spec.vault.recipients: ${own[0] ?? ''}. Otherwise put ${remove.join(', ')} back into the list.`;
  return finding('vault.recipients-unclear', 'error', message, { action });
}
