import { KeelsonError } from '../model/errors.ts';
import { parseCertificate } from '../model/x509.ts';
import { type History, withRotation } from '../ports/history.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import {
  authoritiesIn,
  chainIn,
  isSameState,
  mayFollow,
  type RotationRecord,
  type RotationState,
} from '../ports/rotation.ts';
import { type FileSystem, failingAs, readOptional, writeAtomic } from './files.ts';
import type { OpenVault, vaultPaths } from './open.ts';
import { encodeCaKey, encodeIdentity, encodeInventory, encodeRotation } from './records.ts';
import { seal } from './seal.ts';

export interface Place {
  fs: FileSystem;
  paths: ReturnType<typeof vaultPaths>;
  options: { recipients: readonly string[] };
}

export async function beginRotation(
  place: Place,
  vault: OpenVault,
  next: CertificatePair,
  begunAt: string,
  cross?: string,
): Promise<void> {
  const { caCertificate, caKey, rotation } = vault;
  if (rotation !== null || vault.keyRotation !== null) throw conflict('A rotation is in progress already.');
  if (caCertificate === null || caKey === null) throw conflict('The vault holds no etcd CA that could be replaced.');
  await recordRotation(place, vault, {
    pass: 'trust',
    begunAt,
    former: { certificate: caCertificate, key: caKey },
    next,
    ...(cross === undefined ? {} : { cross }),
  });
}

export async function moveRotation(place: Place, vault: OpenVault, to: RotationState): Promise<void> {
  const { rotation } = vault;
  if (rotation === null) throw conflict('No rotation of etcd’s CA is in progress.');
  if (isSameState(rotation, to)) return;
  if (!mayFollow(rotation, to))
    throw conflict(`The rotation of etcd’s CA is at the pass “${rotation.pass}”, which is not the last one.`);
  const { back: _back, ...rest } = rotation;
  await recordRotation(place, vault, { ...rest, ...to });
}

/** Ends a CA rotation: writes the final CA to etcd-ca.crt and etcd-ca.key.age, and then removes the rotation record. */
export async function endRotation(place: Place, vault: OpenVault): Promise<void> {
  const { rotation } = vault;
  if (rotation === null) return;
  if (rotation.pass !== 'drop') throw conflict('Both CAs of the rotation are still trusted.');
  const { cross: _cross, ...ended } = rotation;
  await writeAuthority(place, vault, ended);
  await writeHistory(place, vault, withRotation(vault.identity.history, rotation, true));
  await failingAs(place.paths.rotation, () => place.fs.unlink(place.paths.rotation));
}

export async function recordRotation(place: Place, vault: OpenVault, next: RotationRecord): Promise<void> {
  const recipients = vault.sealsFor;
  const text = await seal(encodeRotation(next, vault.identity.clusterUid), recipients);
  await writeAtomic(place.fs, place.paths.rotation, text);
  await writeHistory(place, vault, withRotation(vault.identity.history, next));
  await writeAuthority(place, vault, next);
}

/** Writes the CA that currently signs to etcd-ca.crt and etcd-ca.key.age. People read these files, and so do keelson versions that do not support rotation. */
async function writeAuthority(place: Place, vault: OpenVault, rotation: RotationRecord): Promise<void> {
  const { fs, paths } = place;
  const { signs } = authoritiesIn(rotation);
  const recipients = vault.sealsFor;
  // While the signing CA is cross-signed, keelson must append the cross-signed CA certificate to every leaf certificate. Only the rotation record contains that
  // certificate. So the CA's key file is removed, and the key stays in the record alone. With a key file but no record, keelson would issue leaf certificates
  // without the chain.
  if (chainIn(rotation) === '')
    await writeAtomic(fs, paths.caKey, await seal(encodeCaKey(signs.key, vault.identity.clusterUid), recipients));
  else if ((await readOptional(fs, paths.caKey)) !== null) await failingAs(paths.caKey, () => fs.unlink(paths.caKey));
  await writeAtomic(fs, paths.caCertificate, signs.certificate);
  const { inventory } = vault;
  const caFingerprint256 = parseCertificate(signs.certificate).fingerprint256;
  // The inventory is always rewritten: after a crash the file may have a stale fingerprint, even though `vault.inventory` shows the right one.
  if (inventory !== null) await writeAtomic(fs, paths.inventory, encodeInventory({ ...inventory, caFingerprint256 }));
}

export async function writeHistory(
  { fs, paths }: Place,
  { sealsFor, identity }: OpenVault,
  history: History,
): Promise<void> {
  await writeAtomic(fs, paths.cluster, await seal(encodeIdentity({ ...identity, history }), sealsFor));
}

function conflict(message: string): KeelsonError {
  return new KeelsonError('vault.conflict', message);
}
