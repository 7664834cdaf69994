import { plainText } from '../model/text.ts';

/** Node.js adds this advice to some certificate errors. It is wrong for a cluster, whose CAs never come from the system. */
const SYSTEM_CA_ADVICE = /;[^;]*--use-system-ca.*$/;

/**
 * Returns the text of a connection error. For an OpenSSL error, returns only the short `reason`, because the full message
 * also contains source lines and thread ids.
 */
export function errorText(error: unknown): string {
  if (!(error instanceof Error)) return plainText(String(error), 500);
  const text = 'reason' in error && typeof error.reason === 'string' ? error.reason : error.message;
  return plainText(text.replace(SYSTEM_CA_ADVICE, ''), 500);
}
