import type { Secret } from '../model/secret.ts';
import { parseCertificate } from '../model/x509.ts';
import type { Clock } from '../ports/clock.ts';

/** keelson's credentials as a client of the API servers, all in PEM. */
export interface KubeCredentials {
  /** The CA that must have signed the API servers' certificates. */
  ca: string;
  /** keelson's own client certificate. */
  cert: string;
  key: Secret;
}

/** Returns the credentials. Called when the first call needs them, and again before their certificate expires. */
export type CredentialsSource = () => Promise<KubeCredentials>;

export interface CurrentCredentials extends KubeCredentials {
  /** The latest time at which a new call may use these credentials, in milliseconds since 1970. */
  goodUntil: number;
}

/**
 * A connection is no longer reused when its client certificate expires within this time. An API server checks the certificate at every request, even on an open
 * connection, and answers 401 once it has expired. No call may take longer than this margin.
 */
const MARGIN_MS = 60_000;

export function currentCredentials(source: CredentialsSource, clock: Clock): () => Promise<CurrentCredentials> {
  let known: CurrentCredentials | null = null;
  let asked: Promise<CurrentCredentials> | null = null;

  async function renew(): Promise<CurrentCredentials> {
    const given = await source();
    const end = Date.parse(parseCertificate(given.cert).notAfter);
    known = { ...given, goodUntil: end - MARGIN_MS };
    return known;
  }

  return () => {
    if (known !== null && clock.now().getTime() < known.goodUntil) return Promise.resolve(known);
    // Calls that run at the same time share one certificate.
    asked ??= renew().finally(() => {
      asked = null;
    });
    return asked;
  };
}
