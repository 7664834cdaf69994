import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { unfinishedAdoption } from '../../state/adoption/adoption.ts';
import { concernPatches, kubeadmPatches } from '../../steps/kubernetes/kubeadm/kubeadm-patches.ts';
import { hostRecord } from '../../steps/machine/host-record.ts';
import { adoptionFinished } from '../../steps/vault/adoption-finished.ts';
import { type Candidate, candidateList } from '../candidate.ts';

/** Lists the steps of `adopt --finish`. They write only to keelson's own directories. */
export function adoptCandidates(view: View): readonly Candidate[] {
  const { found, add } = candidateList();
  if (unfinishedAdoption(view) === undefined) return found;
  const written = view.desired.machines.map(({ id }) => {
    const state = view.desired.hosts.has(id) ? 'founded' : 'claim';
    const record = add(hostRecord, id, [], 'no other cluster.yaml can claim the machine then', { state });
    return concernPatches(view, id) ? add(kubeadmPatches, id, [record], 'they keep what was changed by hand') : record;
  });
  add(adoptionFinished, OPERATOR, written, 'no other command changes the cluster before');
  return found;
}
