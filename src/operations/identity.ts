import { recipientName } from '../config/fields/grammar.ts';
import { KeelsonError } from '../model/errors.ts';
import { realFileSystem } from '../vault/files.ts';
import { ensureIdentity } from '../vault/identity.ts';
import { identityFileOf } from './open/identity-file.ts';
import { systemClock } from './open/local.ts';

export interface IdentityReport {
  file: string;
  /** Whether this command has made the file. */
  made: boolean;
  /** The list has one public key for each private key in the file. */
  publicKeys: readonly string[];
  /** The name for `spec.vault.recipients`; absent if none is given, and the user's name does not fit. */
  name?: string;
}

/** Returns the public keys of the user's age identity, and makes the identity if there is none. */
export async function showIdentity(
  options: Partial<Record<'identity' | 'name' | 'user', string | undefined>>,
): Promise<IdentityReport> {
  const name = recipientName.safeParse(options.name ?? options.user).data;
  if (options.name !== undefined && name === undefined)
    throw new KeelsonError('usage', `${JSON.stringify(options.name)} cannot be the name of a recipient`, {
      action: 'Use letters, digits and . _ @ -, and begin with a letter.',
    });
  const file = identityFileOf(options);
  const { identity, made } = await ensureIdentity(realFileSystem, file, systemClock);
  return { file, made, publicKeys: identity.recipients, ...(name !== undefined && { name }) };
}
