import { dirname } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { keepOutOfGit } from '../files/git-ignore.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import type { Clock } from '../ports/clock.ts';
import { createAtomic, ensureFolder, errorCode, type FileSystem } from './files.ts';

export interface AgeIdentity {
  path: string;
  /** The private keys (`AGE-SECRET-KEY-1...`). A file may contain several. */
  keys: readonly Secret[];
  /** The public keys (`age1...`), one for each private key. */
  recipients: readonly string[];
}

/** Reads an identity file; null when it does not exist. Throws `vault.identity-unreadable` unless the file contains only plain age identities. */
export async function readIdentity(fs: FileSystem, path: string): Promise<AgeIdentity | null> {
  const text = await readText(fs, path);
  if (text === null) return null;
  const lines = text.split(/\r?\n/).map((line) => line.trim());
  const keys = lines.filter((line) => line !== '' && !line.startsWith('#'));
  if (keys.length === 0) throw unreadable(path, 'It holds no identity.');
  try {
    const recipients = await Promise.all(keys.map((key) => identityToRecipient(key)));
    return { path, keys: keys.map((key) => new Secret(key)), recipients };
  } catch {
    // The original error is deliberately not attached as the cause, and no line is named: either could reveal a key.
    throw unreadable(
      path,
      'It holds something that is not a plain age identity; identities with a passphrase or a plugin are not supported.',
    );
  }
}

/** Reads the identity file, and creates it if it does not exist. */
export async function ensureIdentity(
  fs: FileSystem,
  path: string,
  clock: Clock,
): Promise<{ identity: AgeIdentity; made: boolean }> {
  const identity = await readIdentity(fs, path);
  return identity === null ? makeIdentity(fs, path, clock) : { identity, made: false };
}

/** Creates an identity file in age's own format. If another process has created the file in the meantime, that identity is used. */
export async function makeIdentity(
  fs: FileSystem,
  path: string,
  clock: Clock,
): Promise<{ identity: AgeIdentity; made: boolean }> {
  // The key is of type X25519, because every version of age since 1.0 can use that type.
  const key = new Secret(await generateX25519Identity());
  const recipient = await identityToRecipient(reveal(key));
  const created = `${clock.now().toISOString().slice(0, 19)}Z`;
  await ensureFolder(fs, dirname(path));
  await keepOutOfGit(path, 'leave');
  const made = await createAtomic(fs, path, `# created: ${created}\n# public key: ${recipient}\n${reveal(key)}\n`);
  const identity = made ? { path, keys: [key], recipients: [recipient] } : await readIdentity(fs, path);
  if (identity === null) throw unreadable(path, 'It has just been removed.');
  return { identity, made };
}

async function readText(fs: FileSystem, path: string): Promise<string | null> {
  try {
    return await fs.readFile(path, 'utf8');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    throw unreadable(path, `It ${cannotRead('', error).trim()}.`);
  }
}

function unreadable(path: string, why: string): KeelsonError {
  return new KeelsonError('vault.identity-unreadable', `The identity file ${path} cannot be used. ${why}`, {
    where: path,
  });
}
