import { isRenewalOf } from '../model/authority.ts';
import { KeelsonError } from '../model/errors.ts';
import { withRenewal } from '../ports/history.ts';
import { renewalRecord } from '../ports/rotation.ts';
import type { CaName } from '../ports/vault.ts';
import { writeAtomic } from './files.ts';
import type { OpenVault } from './open.ts';
import { type Place, recordRotation, writeHistory } from './rotation.ts';

/** Stores a new certificate for the key of a CA. */
export async function renewCa(
  place: Place,
  vault: OpenVault,
  name: CaName,
  certificate: string,
  at: string,
): Promise<void> {
  const { caCertificate, caKey, rotation, keyRotation, clusterKeys, identity } = vault;
  const held = (name === 'etcd-ca' ? caCertificate : clusterKeys.get(name)?.public) ?? '';
  const isRotating = name === 'etcd-ca' ? rotation !== null : keyRotation?.keys.has(name) === true;
  if (isRotating || !isRenewalOf(certificate, held))
    throw new KeelsonError('vault.conflict', `The certificate does not renew the ${name} that the vault holds.`);
  if (name === 'etcd-ca') {
    if (caKey === null) throw new KeelsonError('vault.ca-key-missing', 'The vault lacks the key of etcd’s CA.');
    return recordRotation(place, vault, renewalRecord(held, { certificate, key: caKey }, at));
  }
  // The history comes first. Without its entry, no run would give the new certificate to the machines.
  await writeHistory(place, vault, withRenewal(identity.history, name, certificate, at));
  await writeAtomic(place.fs, place.paths.clusterKeys[name].public, certificate);
}
