import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { withTheft } from '../../ports/history.ts';
import { historyOf } from '../../state/history.ts';
import { theftRecorded } from '../../steps/rotation/theft-recorded.ts';
import { vaultCopied, vaultCopyHosts } from '../../steps/vault/vault-copied.ts';
import { type Candidate, candidateList } from '../candidate.ts';
import { behind, type Stage } from '../stage.ts';
import type { IntentOf } from '../types.ts';

/** Returns the stages of a rotation pass, preceded by a stage that records a key theft. No key is replaced before the vault records it as stolen. */
export function afterTheft(
  view: View,
  { theft = [] }: IntentOf<'rotate'>,
  stagesOf: (view: View) => readonly Stage[],
): readonly Stage[] {
  const { vault } = view.facts;
  if (theft.length === 0 || vault.is !== 'known' || vault.value.is !== 'open') return stagesOf(view);
  const { found, add } = candidateList();
  const recorded = add(theftRecorded, OPERATOR, [], 'the theft must stay on record even if the run is interrupted', {
    keys: theft.join(','),
  });
  const identity = { ...vault.value.identity, history: withTheft(historyOf(view), { at: vault.at, keys: theft }) };
  const later = stagesOf({
    ...view,
    facts: { ...view.facts, vault: { ...vault, value: { ...vault.value, identity } } },
  });
  return [{ view, candidates: found }, ...behind(recorded, later)];
}

/**
 * Returns two stages. The first runs `ending`, which contains the step that ends a rotation. The second copies the vault's updated history of key rotations to
 * the machines.
 */
export function afterEnd(view: View, ending: readonly Candidate[]): readonly Stage[] {
  const { found, add } = candidateList();
  const after = ending.map(({ key }) => key);
  for (const on of after.length === 0 ? [] : vaultCopyHosts(view))
    add(vaultCopied, on, after, 'backups have only the new keys from now on', { after: 'rotation' });
  const { rotation: _rotation, keyRotation: _keyRotation, ...desired } = view.desired;
  return [
    { view, candidates: ending },
    { view: { ...view, desired }, candidates: found },
  ];
}
