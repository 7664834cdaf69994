import { realFileSystem } from '../vault/files.ts';
import { ensureIdentity } from '../vault/identity.ts';
import { identityFileOf } from './open/identity-file.ts';
import { systemClock } from './open/local.ts';

export interface IdentityReport {
  file: string;
  /** Whether this command has made the file. */
  made: boolean;
  /** One public key for each private key in the file. */
  publicKeys: readonly string[];
}

/** Returns the public keys of the user's age identity, and makes the identity if there is none. */
export async function showIdentity(options: { identity?: string | undefined }): Promise<IdentityReport> {
  const file = identityFileOf(options);
  const { identity, made } = await ensureIdentity(realFileSystem, file, systemClock);
  return { file, made, publicKeys: identity.recipients };
}
