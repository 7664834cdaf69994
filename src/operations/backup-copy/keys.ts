import { ENCRYPTION_FLAG } from '../../desired/encryption.ts';
import { SEALED_FILES } from '../../desired/operator-files.ts';
import { parseNote } from '../../facts/encryption.ts';
import type { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import { wholeFiles } from '../../ports/commands/files/files.ts';
import { flagsIn, hostPathIn, manifestCommand } from '../../render/manifest.ts';
import { backupTexts, FILES, unsealFiles } from '../../vault/backup.ts';
import type { Context } from '../open/context.ts';
import type { Place } from './place.ts';
import { readingWith } from './server-files.ts';

/**
 * Returns an EncryptionConfiguration with every key that the backup's objects may need: those of the vault, of keelson's `note` in the backup's etcd, of the
 * files in the backup, and of the live API server.
 */
export async function keysFor(
  { ports: { vault }, identityFile }: Context,
  { file, note }: { file: string; note: string },
  place: Place,
  signal: AbortSignal,
): Promise<Secret> {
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
  return readingWith(keys, [...carried, await liveConfiguration(place, signal)]);
}

async function liveConfiguration({ machine, manifest }: Place, signal: AbortSignal): Promise<string> {
  const inside = flagsIn(manifestCommand(manifest)).get(ENCRYPTION_FLAG)?.at(-1);
  const path = inside === undefined ? null : hostPathIn(manifest, inside);
  if (path === null) return '';
  const { stdout } = await runRead(machine.read, wholeFiles([path]), signal);
  return Buffer.from(stdout.split('|')[6] ?? '', 'base64').toString();
}
