import { unfinishedAdoption } from '../../state/adoption.ts';
import { needed } from '../lib/compare.ts';
import { noParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';

/** Records in the vault that keelson may change the cluster from now on. */
export const adoptionFinished = defineStep({
  kind: 'adoption-finished',
  risk: 'safe',
  attempts: 1,
  settleMs: 0,
  parse: noParams,
  title: () => 'record in the vault that keelson manages the cluster',
  reads: () => ['vault'],
  judge: (_params, view) => needed(unfinishedAdoption(view) === undefined ? [] : [{ summary: 'allow keelson apply' }]),
  apply: (_params, { vault }) => vault.finishAdoption(),
});
