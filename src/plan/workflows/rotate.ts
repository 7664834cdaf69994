import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { OPERATOR } from '../../model/ids.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { formerSigns, nextPass, type Rotation, type RotationState, trustedIn } from '../../ports/rotation.ts';
import { canCrossSign, rotationWorkLeft } from '../../state/keys/rotation.ts';
import { backupSchedule } from '../../steps/backup/backup-schedule.ts';
import { traitsOf } from '../../steps/registry.ts';
import { wordOf } from '../../steps/rotation/pass-names.ts';
import { rotationEnded } from '../../steps/rotation/rotation-ended.ts';
import { rotationMoved } from '../../steps/rotation/rotation-moved.ts';
import { rotationSettled } from '../../steps/rotation/rotation-settled.ts';
import { vaultCopied } from '../../steps/vault/vault-copied.ts';
import { type Candidate, candidateList, type StepKeys } from '../candidate.ts';
import type { Stage } from '../stage.ts';
import type { IntentOf } from '../types.ts';
import { applyCandidates } from './apply/index.ts';
import { afterEnd } from './rotation-records.ts';

/** A placeholder for the new CA's certificate, until the run has created it. */
const NOT_MADE = '# the certificate of the new CA, which this run makes\n';

/**
 * Lists the steps for one pass of a CA rotation. The vault defines the wanted state of each pass, and the steps of `apply` bring that state to the machines. An
 * interrupted pass is finished before the next pass begins.
 */
export function rotationStages(view: View, { undo, stolen }: IntentOf<'rotate'>): readonly Stage[] {
  const { rotation } = view.desired;
  const to = nextPass(rotation, undo === true, () => rotationWorkLeft(view).length === 0);
  if (to === 'unfinished') return passStages(view, []);
  if (to === null) return [];
  if (to === 'ended') return afterEnd(view, ending(view, []));
  const { found, add } = candidateList();
  const crossSigns = rotation === undefined && stolen !== true && canCrossSign(view);
  const params = { to: wordOf(to), ...(crossSigns ? { cross: 'yes' as const } : {}) };
  const moved = add(rotationMoved, OPERATOR, [], 'every command then knows which CA signs', params);
  return [
    { view, candidates: found },
    ...passStages(viewAt(view, to, crossSigns ? NOT_MADE : rotation?.cross), [moved]),
  ];
}

function passStages(view: View, after: StepKeys): readonly Stage[] {
  const made = applyCandidates(view, after);
  const { found, add } = candidateList();
  if (view.desired.config.spec.etcd.topology === 'stacked')
    add(rotationSettled, OPERATOR, awaitedKeys(made), 'the next pass begins with a complete cluster');
  const candidates = [...made, ...found];
  const last = view.desired.rotation?.pass === 'drop' ? ending(view, candidates) : [];
  return [{ view, candidates }, ...afterEnd(view, last)];
}

function ending({ desired }: View, before: readonly Candidate[]): readonly Candidate[] {
  const { found, add } = candidateList();
  const hosts = [...new Set([...desired.members.map(({ host }) => host), ...desired.controlPlanes.keys()])];
  add(rotationEnded, OPERATOR, awaitedKeys(before), 'nobody trusts it any more', { hosts: hosts.join(',') });
  return found;
}

/** Returns the keys of the steps that a rotation pass must wait for. Optional steps (`mayWait`) are left out, except those that keep backups complete. */
export function awaitedKeys(candidates: readonly Candidate[]): StepKeys {
  return candidates
    .filter((one) => traitsOf(one).mayWait !== true || [vaultCopied.kind, backupSchedule.kind].includes(one.kind))
    .map(({ key }) => key);
}

/**
 * Predicts the vault's trusted CA certificates and rotation record after the CA rotation has advanced to the state `to`. `next` is the new CA's certificate,
 * and is needed only if the rotation has not begun yet.
 */
export function etcdCaAt(
  { caCertificate, rotation }: { caCertificate: string | null; rotation?: Rotation | undefined },
  to: RotationState,
  next: string | null = null,
): { caCertificate: string; rotation: Rotation } {
  const [signs = ''] = certificatesIn(caCertificate ?? '');
  const other = rotation?.other ?? next ?? NOT_MADE;
  const staysSame = formerSigns(to) === (rotation === undefined || formerSigns(rotation));
  const [first, second] = staysSame ? [signs, other] : [other, signs];
  return {
    caCertificate: trustedIn(to, first, second),
    rotation: { ...to, begunAt: rotation?.begunAt ?? '', other: second },
  };
}

/** Returns the view as it will be after the vault has moved to the rotation state `to`. */
function viewAt({ desired, facts }: View, to: RotationState, cross: string | undefined): View {
  const { caCertificate, rotation } = etcdCaAt(desired, to, desired.configuredCa);
  const lent = desired.rotation?.lent;
  const kept = { ...(cross === undefined ? {} : { cross }), ...(lent === undefined ? {} : { lent }) };
  const moved = { caCertificate, rotation: { ...rotation, ...kept } };
  const { vault } = facts;
  const wanted = { ...desired, ...moved };
  if (vault.is === 'unknown' || vault.value.is !== 'open') return { desired: wanted, facts };
  const value = { ...vault.value, ...moved };
  return { desired: wanted, facts: { ...facts, vault: { ...vault, value } } };
}

/** Warns that rotating a stolen etcd CA interrupts a two-member etcd: it accepts no writes while either member restarts. */
export function etcdOutageWarning(
  { desired }: View,
  { stolen, keys, encryption }: IntentOf<'rotate'>,
): readonly Finding[] {
  if (stolen !== true || keys !== undefined || encryption === true || desired.members.length !== 2) return [];
  const message = 'etcd has only two members, so it takes no writes while either restarts; pods keep running';
  const action =
    'To avoid that, add a third member before you rotate etcd’s CA. If the Kubernetes keys were stolen too, you can rotate them now: keelson rotate kubernetes-ca front-proxy-ca service-account-key --stolen.';
  return [finding('safety.quorum', 'warning', message, { action })];
}
