import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { vaultReseal } from '../../steps/vault/vault-reseal.ts';
import { candidateList } from '../candidate.ts';
import { behind, type Stage } from '../stage.ts';

/** Puts a change of the vault's recipients before all other steps, so that no key is made or stored while a removed person can open the vault. */
export function resealFirst(view: View, stages: readonly Stage[]): readonly Stage[] {
  const { vault } = view.facts;
  if (vault.is !== 'known' || vault.value.is !== 'open' || vault.value.reseal === null) return stages;
  const { found, add } = candidateList();
  const resealed = add(vaultReseal, OPERATOR, [], 'spec.vault.recipients says who can open it');
  return [{ view, candidates: found }, ...behind(resealed, stages)];
}
