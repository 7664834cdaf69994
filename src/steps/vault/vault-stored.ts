import { verdictFor } from '../lib/compare.ts';
import { textParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Every run stores a new version of the vault before its first step. This step makes a run take place when nothing else is left to do. `after` is the serial
 * that the plan has found.
 */
export const vaultStored = defineStep<{ after: string }, { after: string }>({
  kind: 'vault-stored',
  risk: 'safe',
  parse: textParams('after'),
  title: () => 'store the sealed vault on the machines',
  reads: () => ['vault'],
  judge: ({ after }, { facts: { vault } }) => {
    const known = vault.is === 'known' && vault.value.is === 'open' ? vault.value.version?.known : undefined;
    const summary = 'each control plane and etcd machine gets a copy, which only the recipients can open';
    return verdictFor((known?.mark.serial ?? 0) > Number(after) ? [] : [{ summary }]);
  },
  apply: async () => {},
});
