import { commandOf, keyTitles, signerOf } from '../../../desired/key-rotation.ts';
import type { View } from '../../../facts/types.ts';
import { adviceOf, advise, run } from '../../../model/advice.ts';
import { hasExpired } from '../../../model/authority.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { joinWords } from '../../../model/text.ts';
import type { KeyRotation } from '../../../ports/key-rotation.ts';
import { formerSigns } from '../../../ports/rotation.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { keysLacking } from '../../../state/keys/key-rotation.ts';
import { versionChangeOf } from '../../../state/software/upgrade.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';
import { unusableSuccessors } from '../vault/company-ca.ts';
import { notNow, otherChangesPending, rotationInProgress } from './rotate-now.ts';

/** Refuses to begin, continue or undo a rotation of Kubernetes' keys when the state of the cluster or of the rotation does not allow that. */
export const rotateKeys: PlanRefusal<IntentOf<'rotate'>> = (view, { undo, stolen, keys = [] }) => {
  const { rotation, keyRotation, nodes } = view.desired;
  const what = joinWords(keys.map((name) => keyTitles[name]));
  if (nodes.length === 0) return [notNow(`cluster.yaml lists no control plane, so there is no ${what.slice(4)}`, ETCD)];
  if (rotation !== undefined) return [notNow('etcd’s CA is being replaced, and one rotation runs at a time', ETCD)];
  if (keyRotation === undefined && undo === true)
    return [refusal('rotate.direction', `no rotation of ${what} is in progress, so nothing can be undone`)];
  if (keyRotation !== undefined && keys.join() !== [...keyRotation.others.keys()].join())
    return [rotationInProgress(keyRotation)];
  const wrong =
    keyRotation === undefined
      ? unusableSuccessors(view, keys, stolen === true)
      : wrongDirection(view, keyRotation, undo === true);
  if (wrong.length > 0) return wrong;
  const atStart = [...unprovable(view, keys), ...(stolen === true ? [] : leftBehind(view, keys, what))];
  const pending = [...otherChangesPending(view, what), ...(keyRotation === undefined ? atStart : [])];
  if (pending.length > 0) return pending;
  // An interrupted rotation may have left the API servers down. So no API server has to be ready to undo the rotation, or to finish its current phase.
  const isRepair = keyRotation !== undefined && (undo === true || keysLacking(view).length > 0);
  return liveCluster(view) === null && !isRepair ? [notNow('no API server is ready', 'Run keelson status.')] : [];
};

/** Refuses an upgrade during a rotation, because kubeadm would write only one of the two CAs into the files and objects that it renews. */
export const upgradeInRotation: PlanRefusal = (view) => {
  const { keyRotation } = view.desired;
  const change = versionChangeOf(view);
  if (keyRotation === undefined || change === null) return [];
  const action = `Write spec.kubernetesVersion: ${change.from}, run ${commandOf(keyRotation)} until it finishes, and upgrade afterwards.`;
  return [{ ...refusal('change.kubernetes-version', 'keys of Kubernetes are being replaced'), action }];
};

const ETCD = advise`${run('rotate', 'etcd-ca')}.`;

/** Refuses to begin a rotation that could not finish its first pass. After a theft, that pass is worth running on the other machines. */
function leftBehind({ desired }: View, keys: readonly string[], what: string): Finding[] {
  if (keys.every((name) => name === 'front-proxy-ca')) return [];
  return desired.away.flatMap(({ id, why }) => {
    if (why === undefined) return [];
    const message = `keelson does not replace ${what} now, because the new keys must reach every node: ${why.message}`;
    return [{ ...refusal('rotate.not-ready', message, id), ...adviceOf(why) }];
  });
}

/** Refuses to rotate the service account key unless the issuer is an https URL. Only then do API servers publish their keys, which keelson must verify. */
function unprovable({ desired }: View, keys: readonly string[]): Finding[] {
  const args = desired.config.spec.controlPlane?.apiServer.extraArgs ?? [];
  const issuer = args.find(({ name }) => name === 'service-account-issuer')?.value;
  if (!keys.includes('service-account') || issuer === undefined || issuer.startsWith('https://')) return [];
  const message = `keelson would be unable to verify a new service account key: the issuer ${issuer} is not an https URL`;
  return [
    notNow(message, 'Put a service-account-issuer with an https URL before it in extraArgs, and run keelson apply.'),
  ];
}

function wrongDirection({ desired, facts }: View, keyRotation: KeyRotation, undo: boolean): Finding[] {
  const { pass, back, others } = keyRotation;
  const action = `Run ${commandOf(keyRotation)} until it finishes. Then a new rotation can begin.`;
  const wrong = (message: string): Finding[] => [{ ...refusal('rotate.direction', message), action }];
  if (back === true) return undo ? [] : wrong('the rotation is being undone');
  if (!undo) return [];
  if (pass === 'drop') return wrong('the last pass has begun: the old keys are refused already');
  if (keyRotation.keyLost === true) return wrong('the old keys were lost with the vault, so they cannot sign again');
  const now = new Date(facts.vault.is === 'known' ? facts.vault.at : 0);
  const ended = [...others].find(
    ([name, other]) =>
      name !== 'service-account' && hasExpired(formerSigns(keyRotation) ? signerOf(desired, name) : other, now),
  );
  return ended === undefined ? [] : wrong(`the old certificate of ${keyTitles[ended[0]]} has expired`);
}
