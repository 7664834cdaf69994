import { KeelsonError } from '../model/errors.ts';
import { withRotation } from '../ports/history.ts';
import { type KeyRotationRecord, signersIn } from '../ports/key-rotation.ts';
import { failingAs, writeAtomic } from './files.ts';
import type { OpenVault } from './open.ts';
import { encodeCaKey, encodeKeyRotation } from './records.ts';
import type { Place } from './rotation.ts';
import { writeHistory } from './rotation.ts';
import { seal } from './seal.ts';

/** Writes the record of a rotation of Kubernetes' keys, and then the files of the signing keys. While the record exists, it overrides those files. */
export async function recordKeyRotation(place: Place, vault: OpenVault, record: KeyRotationRecord): Promise<void> {
  const recipients = vault.sealsFor;
  const text = await seal(encodeKeyRotation(record, vault.identity.clusterUid), recipients);
  await writeAtomic(place.fs, place.paths.keyRotation, text);
  await writeHistory(place, vault, withRotation(vault.identity.history, record));
  await writeSigners(place, vault, record);
}

/** Ends a rotation: writes the keys that stay, and then removes the record. */
export async function endKeyRotation(place: Place, vault: OpenVault, record: KeyRotationRecord | null): Promise<void> {
  if (record === null) return;
  if (record.pass !== 'drop')
    throw new KeelsonError(
      'vault.conflict',
      'The rotation of the Kubernetes keys cannot end before its last pass: the old key and the new key are both still trusted.',
      { action: 'Run keelson rotate --status to see which pass the rotation has reached.' },
    );
  await writeSigners(place, vault, record);
  await writeHistory(place, vault, withRotation(vault.identity.history, record, true));
  await failingAs(place.paths.keyRotation, () => place.fs.unlink(place.paths.keyRotation));
}

async function writeSigners({ fs, paths }: Place, vault: OpenVault, record: KeyRotationRecord): Promise<void> {
  const recipients = vault.sealsFor;
  for (const [name, pair] of signersIn(record)) {
    const files = paths.clusterKeys[name];
    await writeAtomic(fs, files.key, await seal(encodeCaKey(pair.key, vault.identity.clusterUid), recipients));
    await writeAtomic(fs, files.public, pair.public);
  }
}
