import { isMap, parseJson } from './fields.ts';
import { publicKeySha256 } from './x509.ts';

/** Returns the id by which tokens and API servers name a public key of the service accounts: the SHA-256 of the key, in base64url. */
export function tokenKeyId(publicKey: string): string {
  return Buffer.from(publicKeySha256(publicKey) ?? '', 'hex').toString('base64url');
}

/** Returns the id of the key that has signed a token; null when the text is no token, or names no key. */
export function signerOfToken(token: string): string | null {
  const header = parseJson(Buffer.from(token.slice(0, token.indexOf('.')), 'base64url').toString());
  return isMap(header) && typeof header.kid === 'string' ? header.kid : null;
}
