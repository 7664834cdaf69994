import type { View } from '../../../../facts/types.ts';
import { liveCluster } from '../../../../state/cluster-view.ts';
import { lostObjects } from '../../../../state/control-plane/lost-objects.ts';
import { objectsChecked, objectsPutBack } from '../../../../steps/kubernetes/kubeadm/objects-put-back.ts';
import type { AddStep, Candidate, StepKeys } from '../../../candidate.ts';

/** Lists the step that puts back deleted objects of `kubeadm init`. Returns its key, or `after` if nothing is lost. */
export function putBackObjects(view: View, after: StepKeys, add: AddStep): StepKeys {
  const on = liveCluster(view)?.through;
  if (on === undefined || !view.desired.controlPlanes.has(on) || lostObjects(view).length === 0) return after;
  return [add(objectsPutBack, on, after, 'pods, administrators and joining machines need them')];
}

/** Lists the step that fails for a refused object. It comes after all steps in `found`, so that its failure stops none. */
export function checkObjects(found: readonly Candidate[], add: AddStep): void {
  const on = found.find(({ kind }) => kind === objectsPutBack.kind)?.on;
  const all = found.map(({ key }) => key);
  if (on !== undefined) add(objectsChecked, on, all, 'a policy may refuse some');
}
