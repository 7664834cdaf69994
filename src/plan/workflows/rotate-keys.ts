import { crossSigns } from '../../desired/company-ca.ts';
import { signerOf } from '../../desired/key-rotation.ts';
import type { View } from '../../facts/types.ts';
import { OPERATOR } from '../../model/ids.ts';
import { formerSigns, nextPass, type RotationState, trustedIn } from '../../ports/rotation.ts';
import type { ClusterKeyName } from '../../ports/vault.ts';
import { tokenMark } from '../../state/keys/cluster-trust.ts';
import { keysLacking } from '../../state/keys/key-rotation.ts';
import { formerKeyStillSigns } from '../../state/keys/kubelet-keys.ts';
import { keysEnded } from '../../steps/rotation/keys-ended.ts';
import { keysMoved } from '../../steps/rotation/keys-moved.ts';
import { wordOf } from '../../steps/rotation/pass-names.ts';
import { tokensRenewed } from '../../steps/rotation/tokens-renewed.ts';
import { type Candidate, candidateList, type StepKeys } from '../candidate.ts';
import type { Stage } from '../stage.ts';
import type { IntentOf } from '../types.ts';
import { applyCandidates } from './apply/index.ts';
import { awaitedKeys } from './rotate.ts';
import { afterEnd } from './rotation-records.ts';

/** A placeholder for a new key, until the run has created it. */
const NOT_MADE = '# the new key, which this run makes\n';

/** Lists the steps for one pass of a rotation of Kubernetes' keys, in the same way as `rotationStages` does for etcd's CA. */
export function keyRotationStages(view: View, { undo, keys = [], stolen }: IntentOf<'rotate'>): readonly Stage[] {
  const to = nextPass(view.desired.keyRotation, undo === true, () => keysLacking(view).length === 0);
  if (to === 'unfinished') return passStages(view, []);
  if (to === null) return [];
  if (to === 'ended') return afterEnd(view, ending(view, []));
  const { found, add } = candidateList();
  const moved = add(keysMoved, OPERATOR, [], 'every command then knows which keys sign', {
    to: wordOf(to),
    names: keys.join(','),
    stolen: stolen === true ? 'yes' : 'no',
  });
  return [{ view, candidates: found }, ...passStages(viewAt(view, to, keys, stolen === true), [moved])];
}

function passStages(view: View, after: StepKeys): readonly Stage[] {
  const made = applyCandidates(view, after);
  const { found, add } = candidateList();
  // Restarts the pod network's pods, so that they get new service account tokens. The restart is postponed while a worker is down, because a DaemonSet cannot
  // restart its pod on that worker.
  if (tokenMark(view) !== null && view.desired.away.length === 0 && !formerKeyStillSigns(view))
    add(tokensRenewed, OPERATOR, awaitedKeys(made), 'the next pass refuses the tokens that they have copied');
  const candidates = [...made, ...found];
  const last = view.desired.keyRotation?.pass === 'drop' ? ending(view, candidates) : [];
  return [{ view, candidates }, ...afterEnd(view, last)];
}

function ending({ desired }: View, before: readonly Candidate[]): readonly Candidate[] {
  const { found, add } = candidateList();
  const hosts = desired.nodes.map(({ host }) => host).join(',');
  add(keysEnded, OPERATOR, awaitedKeys(before), 'nobody trusts them any more', { hosts });
  return found;
}

/** Predicts the view after the key rotation has reached the state `to` and the vault has recorded this. */
function viewAt({ desired, facts }: View, to: RotationState, names: readonly ClusterKeyName[], stolen: boolean): View {
  const present = desired.keyRotation;
  const staysSame = formerSigns(to) === (present === undefined || formerSigns(present));
  const [clusterKeys, others] = [new Map(desired.clusterKeys), new Map<ClusterKeyName, string>()];
  for (const name of names) {
    const [signs, other] = [signerOf(desired, name), present?.others.get(name) ?? NOT_MADE];
    const [first, second] = staysSame ? [signs, other] : [other, signs];
    clusterKeys.set(name, trustedIn(to, first, second));
    others.set(name, second);
  }
  const begun = present ?? {
    begunAt: 'now',
    ...(stolen || !crossSigns(signerOf(desired, 'kubernetes-ca')) ? {} : { cross: NOT_MADE }),
  };
  return { facts, desired: { ...desired, clusterKeys, keyRotation: { ...begun, ...to, others } } };
}
