import { ENCRYPTION_FLAG, encryptionFile, serialOf } from '../../../desired/encryption.ts';
import { secretKeysFile } from '../../../desired/secret-keys.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { FilesFact, View } from '../../../facts/types.ts';
import { advise, run } from '../../../model/advice.ts';
import { type Finding, finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { pathWord } from '../../../model/shell-word.ts';
import { joinWords } from '../../../model/text.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { historyOf, namesOf, stolenInUse } from '../../../state/history.ts';
import { encryptionFilesIn, hasEncryptionFile, namedFiles } from '../../../state/keys/encrypting-servers.ts';
import { hasOwnKeys, noteIn } from '../../../state/keys/encryption.ts';
import { versionChangeOf } from '../../../state/software/upgrade.ts';
import type { IntentOf } from '../../types.ts';
import { notNow, otherChangesPending, rotationInProgress } from '../rotation/rotate-now.ts';
import type { PlanRefusal } from '../types.ts';

/** Returns the files of the cluster's control planes, as far as they are known. */
function filesOfServers(view: View): readonly { host: HostId; files: FilesFact }[] {
  return (appliedInventory(view)?.hosts ?? []).flatMap(({ name: host, roles, replaced }) => {
    const files = factIfKnown(view.facts, host, 'files');
    const counts = roles.includes('control-plane') && replaced !== true;
    return counts && files !== undefined ? [{ host, files }] : [];
  });
}

/**
 * Refuses the plan if this copy of the vault is outdated: a control plane has encryption keys that the copy lacks. Otherwise keelson would remove those keys
 * from the control plane.
 */
export function oldEncryption(view: View): Finding[] {
  const { encryption } = view.desired;
  const isUnknown = (path: string | null): boolean =>
    path !== null && path !== encryptionFile(encryption) && (serialOf(path) ?? -1) >= (encryption?.serial ?? 0);
  const first = filesOfServers(view).find(({ files }) =>
    [...encryptionFilesIn(files), ...namedFiles(files)].some(isUnknown),
  );
  if (first === undefined) return [];
  const message = `${first.host} has encryption keys that this copy of the vault does not know: they have changed after the copy was made`;
  return [refusal('safety.vault-old', message, first.host)];
}

function isOfUser(path: string | null): boolean {
  return path !== null && serialOf(path) === null;
}

/**
 * Refuses the switch from keelson's file `present` to the user's own, unless that is an exact copy. API servers restart one at a time, and only with a copy do
 * they all read and write alike. So nothing has to be decrypted for the switch.
 */
function unsafeHandOver(view: View, present: string): Finding[] {
  const { desired } = view;
  const message = `objects are encrypted with the vault’s keys, and the file in ${ENCRYPTION_FLAG} must begin as a copy of keelson’s`;
  const refuse = (action: string) => [finding('change.encryption', 'error', message, { action })];
  const own = secretKeysFile(desired.config);
  if (own === null || !isOfUser(own))
    return refuse('Give your file a name of its own, and mount its directory with extraVolumes.');
  const machines = [...desired.controlPlanes.keys()].flatMap((host) => {
    const files = factIfKnown(view.facts, host, 'files');
    return files === undefined ? [] : [{ host, named: namedFiles(files), file: files.at.get(own) }];
  });
  const named = machines.flatMap((one) => one.named);
  if (
    named.length === 0 ||
    named.some((path) => path !== present && !isOfUser(path)) ||
    desired.encryption?.rotation !== undefined ||
    namesOf(stolenInUse(historyOf(view), desired)).includes('encryption-key')
  )
    return refuse(
      'Put spec.encryption back in place of the argument, and run keelson apply. Replace a stolen encryption key too. Switch afterwards.',
    );
  // A machine that has yet to join gets the file from the others.
  const lacking = machines.filter(({ named: used, file }) => {
    if (file?.is === 'file' && file.sha256 === desired.encryption?.sha256) return false;
    return used.length === 0 ? file?.is === 'file' : !used.every(isOfUser);
  });
  if (lacking.length === 0) return [];
  const copy = `install -b -D -m 600 ${pathWord(present)} ${pathWord(own)}`;
  const hosts = joinWords(lacking.map(({ host }) => host));
  return refuse(
    `As root on ${hosts}, copy it: ${copy} (a file of that name is kept with a ~). Then run keelson apply, and add your own keys afterwards.`,
  );
}

/** Refuses changes to cluster.yaml after which API servers would lack the keys to decrypt stored objects. */
export const encryptionChanges: PlanRefusal = (view) => {
  const { desired } = view;
  const present = encryptionFile(desired.encryption);
  if (hasOwnKeys(desired) && present !== null) return unsafeHandOver(view, present);
  const servers = filesOfServers(view);
  const foreign = servers.find(({ files }) => namedFiles(files).some(isOfUser));
  if (desired.config.spec.encryption !== undefined && foreign !== undefined) {
    const message = `the API server on ${foreign.host} encrypts with keys of your own, which spec.encryption would take away`;
    return [refusal('change.encryption', message, foreign.host)];
  }
  const change = versionChangeOf(view);
  const lacking = servers.find(({ files }) => namedFiles(files).length > 0 && !hasEncryptionFile(view, files));
  if (change === null || lacking === undefined || !desired.controlPlanes.has(lacking.host)) return [];
  const action = `Write spec.kubernetesVersion: ${change.from} in cluster.yaml, and run keelson apply, which gives ${lacking.host} the keys. Upgrade afterwards.`;
  const message = `the Kubernetes version cannot change yet, because ${lacking.host} does not have the current encryption keys`;
  return [finding('change.kubernetes-version', 'error', message, { action })];
};

/**
 * Refuses to rotate the encryption key if, for example, encryption is off, a CA rotation is in progress, or etcd does not answer. Also refuses to undo the
 * rotation.
 */
export const rotateEncryption: PlanRefusal<IntentOf<'rotate'>> = (view, { undo }) => {
  const { config, encryption, rotation, keyRotation } = view.desired;
  if (undo === true) {
    const action =
      'Run keelson rotate encryption-key until it finishes. The vault keeps the old key for older backups.';
    return [finding('rotate.direction', 'error', 'a rotation of the encryption key cannot be undone', { action })];
  }
  if (config.spec.encryption === undefined) {
    const action = hasOwnKeys(view.desired)
      ? `The keys in ${ENCRYPTION_FLAG} are yours: change them on the control planes, and run keelson apply.`
      : 'Add spec.encryption to cluster.yaml, and run keelson apply.';
    return [notNow('cluster.yaml has no spec.encryption, so the vault has no key to replace', action)];
  }
  if ((encryption?.wanted ?? null) === null)
    return [notNow('the encryption is not switched on yet', advise`${run('apply')}.`)];
  if (keyRotation !== undefined) return [rotationInProgress(keyRotation)];
  if (rotation !== undefined)
    return [
      notNow('etcd’s CA is being replaced, and one rotation runs at a time', advise`${run('rotate', 'etcd-ca')}.`),
    ];
  const pending = otherChangesPending(view, 'the encryption key');
  if (pending.length > 0) return pending;
  if (noteIn(view) === undefined) return [notNow('etcd does not answer', 'Run keelson status.')];
  // A key rotation that is in progress may continue without a ready API server, because an interrupted pass may have left the API servers down.
  const isDown = liveCluster(view) === null && encryption?.rotation === undefined;
  return isDown ? [notNow('no API server is ready', 'Run keelson status.')] : [];
};
