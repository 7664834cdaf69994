import { ENCRYPTION_FLAG, serialOf } from '../../desired/encryption.ts';
import { SEALED_FILES } from '../../desired/operator-files.ts';
import { parseNote } from '../../facts/encryption.ts';
import type { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import { wholeFiles } from '../../ports/commands/files/files.ts';
import { flagsIn, hostPathIn, manifestCommand } from '../../render/manifest.ts';
import { backupTexts, FILES, unsealFiles } from '../../vault/backup.ts';
import type { Context } from '../open/context.ts';
import type { Place } from './place.ts';
import { kmsResourcesIn, providersIn, readingWith } from './server-files.ts';

export interface CopyEncryption {
  configuration: Secret;
  /** The resources that a KMS provider may have encrypted. */
  kms: readonly string[];
  /** The path of the live API server's EncryptionConfiguration, if it has keys that neither the vault nor the backup has. */
  onlyOnMachines: string | null;
}

/**
 * Returns an EncryptionConfiguration with every key that the backup's objects may need: those of the vault, of keelson's `note` in the backup's etcd, of the
 * files in the backup, and of the live API server.
 */
export async function keysFor(
  { ports: { vault }, identityFile }: Context,
  { file, note }: { file: string; note: string },
  place: Place,
  signal: AbortSignal,
): Promise<CopyEncryption> {
  const keys = new Map(await vault.encryptionKeys());
  for (const [name, sealed] of Object.entries(parseNote(note)?.keys ?? {})) {
    // A key may be sealed for earlier recipients only. Then only the objects that need it are unreadable.
    const key = keys.get(name) ?? (await vault.unseal(sealed).catch(() => null));
    if (key !== null) keys.set(name, key);
  }
  const texts = await backupTexts(file, identityFile);
  const { [SEALED_FILES]: sealed, ...plain } = JSON.parse(texts.get(FILES) ?? '{}') as Record<string, string>;
  const secret = sealed === undefined ? [] : await unsealFiles(sealed, identityFile);
  const carried = [...texts.values(), ...Object.values(plain), ...secret.map(([, content]) => content.toString())];
  const live = await liveConfiguration(place, signal);
  const known = providersIn(carried);
  // Only the path tells keelson's file from the user's, which may have begun as a copy.
  const isForeign = serialOf(live.path ?? '') === null && providersIn([live.text]).some((one) => !known.includes(one));
  const files = [...carried, live.text];
  return {
    configuration: readingWith(keys, files),
    kms: kmsResourcesIn(files),
    onlyOnMachines: isForeign ? live.path : null,
  };
}

async function liveConfiguration({ machine, live: manifest }: Place, signal: AbortSignal) {
  const inside = flagsIn(manifestCommand(manifest)).get(ENCRYPTION_FLAG)?.at(-1);
  const path = inside === undefined ? null : hostPathIn(manifest, inside);
  if (path === null) return { path, text: '' };
  const { stdout } = await runRead(machine.read, wholeFiles([path]), signal);
  return { path, text: Buffer.from(stdout.split('|')[6] ?? '', 'base64').toString() };
}
