import { asWritten } from '../../config/defaults.ts';
import { configDigest } from '../../config/digest.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import { unfinishedAdoption } from '../../state/adoption/adoption.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';

/** Records in the vault that keelson may change the cluster from now on. */
export const adoptionFinished = defineStep({
  kind: 'adoption-finished',
  risk: 'safe',
  title: () => 'record in the vault that keelson manages the cluster',
  reads: () => ['vault'],
  judge: (_params, view) =>
    verdictFor(unfinishedAdoption(view) === undefined ? [] : [{ summary: 'allow keelson apply' }]),
  apply: async (_params, { vault }, view) => {
    const [inventory, { config }] = [appliedInventory(view), view.desired];
    // `config` is saved as the last applied configuration. Its security flags (for encryption, authentication, authorisation and audit) then count as set by
    // keelson. So a later run may remove these flags from the control plane.
    if (inventory !== undefined)
      await vault.saveInventory({ ...inventory, configDigest: configDigest(config) }, asWritten(config));
    await vault.finishAdoption();
  },
});
