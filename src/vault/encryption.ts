import type { Secret } from '../model/secret.ts';
import { changedRecord, type EncryptionState } from '../ports/encryption.ts';
import { writeAtomic } from './files.ts';
import type { OpenVault } from './open.ts';
import { encodeEncryption } from './records.ts';
import type { Place } from './rotation.ts';
import { seal } from './seal.ts';

export async function storeEncryption(
  { fs, paths }: Place,
  vault: OpenVault,
  state: EncryptionState,
  added: ReadonlyMap<string, Secret>,
): Promise<void> {
  const text = encodeEncryption(changedRecord(vault.encryption, state, added), vault.identity.clusterUid);
  await writeAtomic(fs, paths.encryption, await seal(text, vault.sealsFor));
}
