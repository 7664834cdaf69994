import { verifiesKubelets } from '../../../../desired/hardening.ts';
import { signerOf } from '../../../../desired/key-rotation.ts';
import { KUBELET_SERVING, signsKubelets } from '../../../../desired/kubelet-serving.ts';
import { paths } from '../../../../desired/paths.ts';
import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { chainsTo } from '../../../../model/x509.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { kubeletServing, reloadsCertificate } from '../../../../steps/kubernetes/kubelet/kubelet-serving.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';

/**
 * The three moments in a plan at which a kubelet can get its serving certificate. Each value is the reason that the plan gives. If API servers verify these
 * certificates, `kubectl logs` and `exec` fail on a node with a self-signed one. So such a node gets its certificate before any API server restarts (`first`),
 * or right after its join (`joined`).
 */
const turns = {
  first: 'the API servers will verify it',
  joined: 'the API servers verify it',
  last: 'readers of its metrics verify it',
};
type Turn = keyof typeof turns;

/** Lists the steps that sign kubelets' serving certificates at this point of the plan, and returns their keys. */
export function signKubelets(view: View, turn: Turn, after: StepKeys, add: AddStep): StepKeys {
  if (!signsKubelets(view.desired.config)) return [];
  const due = view.desired.nodes.filter(({ host }) => turnOf(view, host) === turn);
  let restarted: StepKeys = [];
  return due.map(({ host }) => {
    const key = add(kubeletServing, host, [...after, ...restarted], turns[turn]);
    // Kubelets that have pods restart one at a time.
    if (turn !== 'joined' && !reloadsCertificate(view, host)) restarted = [key];
    return key;
  });
}

function turnOf({ desired, facts }: View, on: HostId): Turn {
  const files = factIfKnown(facts, on, 'files');
  // During a key rotation, kubelets get their serving certificates last, because the API servers must trust the new CA first.
  if (!verifiesKubelets(desired.config) || desired.keyRotation !== undefined || files === undefined) return 'last';
  const { text } = files;
  if (!text.has(paths.nodeKubeletConfig)) return 'joined';
  return chainsTo(text.get(KUBELET_SERVING.certPath) ?? '', signerOf(desired, 'kubernetes-ca')) ? 'last' : 'first';
}
