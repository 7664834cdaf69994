import { isMap, parseJson } from './fields.ts';
import { publicKeySha256 } from './x509.ts';

/** Returns the key ID (`kid`) of a service account public key, as used in tokens and by API servers: the SHA-256 of the key, in base64url. */
export function tokenKeyId(publicKey: string): string {
  return Buffer.from(publicKeySha256(publicKey) ?? '', 'hex').toString('base64url');
}

/** Returns the ID (`kid`) of the key that signed a service account token; null if the text is not a token, or has no key ID. */
export function signerOfToken(token: string): string | null {
  const header = parseJson(Buffer.from(token.slice(0, token.indexOf('.')), 'base64url').toString());
  return isMap(header) && typeof header.kid === 'string' ? header.kid : null;
}
