import { isSameCertificate } from '../../../desired/authority.ts';
import { sharedWithEtcd } from '../../../desired/company-ca-problems.ts';
import { hasExpired } from '../../../model/authority.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { formerSigns, type Rotation } from '../../../ports/rotation.ts';
import type { IntentOf } from '../../types.ts';
import type { PlanRefusal } from '../types.ts';
import { otherChangesPending, rotationInProgress } from './rotate-now.ts';

/** Refuses to rotate etcd's CA while other changes to the cluster are pending. Also refuses to continue or undo a rotation when its state does not allow that. */
export const rotate: PlanRefusal<IntentOf<'rotate'>> = (view, { undo }) => {
  const { rotation, config, configuredCa, caCertificate } = view.desired;
  const { vault } = view.facts;
  // A rotation of Kubernetes' keys prevents a new rotation of etcd's CA. But a recovered vault may record both rotations as in progress. In that case the
  // rotation of etcd's CA may continue, because it must finish before the other.
  if (view.desired.keyRotation !== undefined && rotation === undefined)
    return [rotationInProgress(view.desired.keyRotation)];
  const isHeld = configuredCa !== null && caCertificate !== null && isSameCertificate(configuredCa, caCertificate);
  if (isHeld && rotation === undefined)
    return [refusal('rotate.own-ca', `etcd has the CA in ${config.spec.pki.ca?.certificate} already`)];
  const shared = rotation === undefined ? sharedWithEtcd(view.desired) : [];
  if (shared.length > 0) return shared;
  const wrong = wrongDirection(
    { rotation, caCertificate },
    undo === true,
    vault.is === 'known' ? new Date(vault.at) : null,
  );
  return wrong.length > 0 ? wrong : otherChangesPending(view, 'etcd’s CA');
};

/** Refuses to continue or to undo a rotation when its state does not allow that. */
export function wrongDirection(
  { rotation, caCertificate }: { rotation: Rotation | undefined; caCertificate: string | null },
  undo: boolean,
  now: Date | null,
): Finding[] {
  if (undo && rotation === undefined)
    return [refusal('rotate.direction', 'no rotation of etcd’s CA is in progress, so nothing can be undone')];
  if (undo && rotation?.keyLost === true)
    return [
      refusal('rotate.direction', 'nobody has the key of the old CA any more, so it cannot issue certificates again'),
    ];
  if (undo && rotation?.pass === 'drop' && rotation.back !== true)
    return [refusal('rotate.direction', 'the last pass has begun: members already refuse the old CA')];
  if (undo && rotation !== undefined && rotation.back !== true && now !== null) {
    const former = formerSigns(rotation) ? (caCertificate ?? '') : rotation.other;
    if (hasExpired(former, now))
      return [refusal('rotate.direction', 'the old CA of etcd has expired: nobody would accept its certificates')];
  }
  if (!undo && rotation?.back === true) {
    const action = 'Run keelson rotate etcd-ca --undo until it finishes. Then a new rotation can begin.';
    return [{ ...refusal('rotate.direction', 'the rotation of etcd’s CA is being undone'), action }];
  }
  return [];
}
