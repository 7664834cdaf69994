import { errorCodes } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { factOf } from '../../state/fact.ts';
import { hostsParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';

/** Archives the cluster's files in the vault, after all machines have been reset or released, and no longer have the cluster's record. Nothing is deleted. */
export const vaultRetire = defineStep<{ hosts: readonly HostId[] }, { hosts: string }>({
  kind: 'vault-retire',
  risk: 'safe',
  parse: (params) => ({ hosts: hostsParam(params) }),
  title: () => 'archive the cluster’s records in the vault',
  reads: ({ hosts }) => ['vault', ...hosts.map((on) => ({ on, fact: 'record' as const }))],
  judge: (_params, { facts, desired }) => {
    if (facts.vault.is === 'unknown') throw new Error('the vault is not known');
    return facts.vault.value.is === 'absent'
      ? { is: 'satisfied' }
      : {
          is: 'needed',
          changes: [
            {
              summary: `move the cluster identity, CA and inventory of ${desired.cluster.name} to a directory ${desired.files.released === true ? 'released' : 'retired'}-… of the vault; journals, recipients and host keys stay where they are`,
            },
          ],
        };
  },
  apply: async ({ hosts }, ctx, view) => {
    const left = hosts.filter((on) => factOf(view, on, 'record').is !== 'absent');
    if (left.length > 0) {
      throw new KeelsonError('internal', `the vault is still needed: ${left.join(', ')} carries the cluster’s record`, {
        action: errorCodes.internal.action,
      });
    }
    ctx.note(`kept in ${await ctx.vault.retire()}`, 'important');
  },
});
