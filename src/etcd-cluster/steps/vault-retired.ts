import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { etcdClusterFacts } from '../state/set.ts';

/** Archives the CA that has issued the members' certificates. The next etcd with this name gets a new CA. */
export const setVaultRetired = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-vault-retired',
  risk: 'safe',
  title: () => 'archive the CA in the vault',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict =>
    etcdClusterFacts(view).ca === null
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'move the CA to a directory retired-… of the vault' }] },
  apply: async (_params, { vault, note }) => note(`kept in ${await vault.retire()}`, 'important'),
});
