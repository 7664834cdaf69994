import { rotates } from '../../../../desired/key-rotation.ts';
import type { View } from '../../../../facts/types.ts';
import { OPERATOR } from '../../../../model/ids.ts';
import { lastRotationOf } from '../../../../state/keys/cluster-trust.ts';
import { formerKeyStillSigns, leaverMayPublish } from '../../../../state/keys/kubelet-keys.ts';
import { workersAtOnce } from '../../../../state/nodes/worker-budget.ts';
import { formerKeysCleared } from '../../../../steps/rotation/former-keys-cleared.ts';
import { kubeletKeys } from '../../../../steps/rotation/kubelet-keys.ts';
import { trustPublished } from '../../../../steps/rotation/trust-published.ts';
import type { AddStep, StepKey, StepKeys } from '../../../candidate.ts';

/**
 * Lists the steps that give the kubelets the vault's current certificates and keys, during and after a key rotation. Control planes are updated one by one.
 * Workers follow, as many at a time as may be unavailable. So a failed kubelet restart affects only a few nodes. Returns the ids of the last steps.
 */
export function updateKubeletKeys(view: View, after: StepKeys, add: AddStep): StepKeys {
  if (formerKeyStillSigns(view)) return [];
  const why = 'it has to trust the API servers, and they have to trust it';
  const { nodes } = view.desired;
  let begin = after;
  for (const { host } of nodes.filter(({ role }) => role === 'control-plane'))
    begin = [add(kubeletKeys, host, begin, why)];
  const atOnce = workersAtOnce(view);
  const given: StepKey[] = [];
  for (const { host } of nodes.filter(({ role }) => role === 'worker')) {
    const turn = given[given.length - atOnce];
    given.push(add(kubeletKeys, host, turn === undefined ? begin : [turn], why));
  }
  return [...begin, ...given.slice(-atOnce)];
}

/**
 * Lists the key rotation step that updates the CAs and tokens in the cluster's objects, and restarts system pods. In a rotation of the Kubernetes CA, the step
 * is postponed while a worker is down, because pods cannot restart on that worker. While a control plane leaves, the step is left to the next plan.
 */
export function publishKeys(view: View, after: StepKeys, add: AddStep): StepKeys {
  const { desired } = view;
  if (desired.keyRotation === undefined) return after;
  const waits = leaverMayPublish(view) || (desired.away.length > 0 && rotates(desired, 'kubernetes-ca'));
  return waits ? after : [add(trustPublished, OPERATOR, after, 'pods have to trust the API servers')];
}

/**
 * Adds the step that removes retired keys from the cluster's objects. The objects contain such keys after the restore of a backup from before a key rotation.
 * In that case no Service works until the step has run.
 */
export function clearFormerKeys(view: View, after: StepKeys, add: AddStep): StepKeys {
  return lastRotationOf(view) === null
    ? after
    : [add(formerKeysCleared, OPERATOR, after, 'pods and extension API servers would trust them')];
}
