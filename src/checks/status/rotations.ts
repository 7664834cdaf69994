import { commandOf, keyTitles } from '../../desired/key-rotation.ts';
import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { hasExpired } from '../../model/authority.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { joinWords } from '../../model/text.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import type { KeyRotation } from '../../ports/key-rotation.ts';
import { chainIn, type Rotation } from '../../ports/rotation.ts';
import { commandAfterTheft, historyOf, namesOf, stolenInUse } from '../../state/history.ts';
import { renewsEtcdCa } from '../../state/keys/ca-renewal.ts';
import { hasOwnKeys, isLastState, isProved, noteIn } from '../../state/keys/encryption.ts';
import type { StatusCheck } from './types.ts';

const NUMBERS = { trust: 1, issue: 2, drop: 3 };
const WARNS_MS = 90 * 86_400_000;

/** Reports stolen keys that the cluster still trusts, and a CA or key rotation that is waiting for its next pass. */
export const rotations: StatusCheck = ({ view, locks }) => {
  const { rotation, keyRotation } = view.desired;
  const stolen = stolenInUse(historyOf(view), view.desired);
  if (stolen.length > 0) {
    const action = `Run ${commandAfterTheft(stolen)} to replace them.`;
    return [
      finding(
        'status.keys-stolen',
        'error',
        `the cluster still trusts keys that are stolen: ${joinWords(namesOf(stolen))}`,
        { action },
      ),
    ];
  }
  // Nothing is reported while a run holds the cluster lock, because that run may be performing the rotation.
  if (locks.some(({ isDead }) => !isDead)) return [];
  if (renewsEtcdCa(view))
    return [
      finding('status.rotation', 'warning', 'the renewal of etcd’s CA is not complete', advise`${run('apply')}.`),
    ];
  if (keyRotation !== undefined) return [ofKeys(keyRotation)];
  const { vault } = view.facts;
  return rotation === undefined
    ? ofEncryption(view)
    : ofEtcdCa(rotation, view.desired.caCertificate, vault.is === 'known' ? new Date(vault.at) : null);
};

export function ofEtcdCa(rotation: Rotation, caCertificate: string | null, now: Date | null): Finding[] {
  const { pass, back, begunAt } = rotation;
  const since = `since ${begunAt.slice(0, 10)}`;
  if (back === true) {
    const action = 'Run keelson rotate etcd-ca --undo to continue the rollback.';
    return [
      finding('status.rotation', 'info', `the rotation of etcd’s CA, in progress ${since}, is being undone`, {
        action,
      }),
    ];
  }
  const former = tryParseCertificate((pass === 'trust' ? caCertificate : rotation.other) ?? '');
  const end = former === null ? '' : `; the old CA expires on ${former.notAfter.slice(0, 10)}`;
  const number = NUMBERS[pass];
  const message = `the rotation of etcd’s CA has been in progress ${since}: pass ${number} of 3 has begun${end}`;
  const endsSoon = now !== null && hasExpired(rotation.other, new Date(now.getTime() + WARNS_MS));
  if (chainIn(rotation) === '' || !endsSoon) return [finding('status.rotation', 'info', message)];
  return [
    finding(
      'status.rotation',
      'warning',
      `${message}, and etcd stops working on that day unless the rotation is complete`,
    ),
  ];
}

function ofEncryption(view: View): Finding[] {
  const { desired } = view;
  const state = desired.encryption;
  if (state === undefined || hasOwnKeys(desired)) return [];
  if (state.rotation !== undefined) {
    const message = `the rotation of the encryption key began on ${state.rotation.begunAt.slice(0, 10)}, and has not ended`;
    return [finding('status.rotation', 'info', message, { action: 'Run keelson rotate encryption-key to go on.' })];
  }
  if (isLastState(desired, state) && (noteIn(view) === undefined || isProved(view, state))) return [];
  const message = 'keelson has not confirmed that all objects in etcd are encrypted as cluster.yaml specifies';
  return [
    finding('status.rotation', 'info', message, {
      action: 'Run keelson apply: it rewrites the objects that need it, and then checks them in etcd.',
    }),
  ];
}

function ofKeys(rotation: KeyRotation): Finding {
  const { pass, back, begunAt, others } = rotation;
  const what = joinWords([...others.keys()].map((name) => keyTitles[name]));
  const state = back === true ? 'is being undone' : `is at pass ${NUMBERS[pass]} of 3`;
  const action = `Run ${commandOf(rotation)} to go on. keelson rotate --status shows the progress.`;
  return finding('status.rotation', 'info', `the rotation of ${what} began on ${begunAt.slice(0, 10)}, and ${state}`, {
    action,
  });
}
