import { generateKeyPairSync, sign } from 'node:crypto';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { Secret } from '../../src/model/secret.ts';
import { systemClock } from '../../src/operations/open/local.ts';
import { createIssuer } from '../../src/pki/issuer.ts';

/** What API servers read of an OpenID Connect issuer: its description and its public key, over HTTPS. Its tokens are made here, without a login page. */
export interface LoginIssuer extends AsyncDisposable {
  readonly url: string;
  /** PEM. */
  readonly ca: string;
  readonly token: (claims: Readonly<Record<string, unknown>>) => string;
}

export async function startLoginIssuer(address: string, alg: 'RS256' | 'ES256' = 'RS256'): Promise<LoginIssuer> {
  const issuer = createIssuer({ clock: systemClock });
  const ca = await issuer.createCa({ commonName: 'login', algorithm: 'ecdsa-p256', validitySeconds: 86_400 });
  const leaf = await issuer.issue(
    {
      commonName: 'login',
      ekus: ['serverAuth'],
      dns: [],
      ips: [address],
      algorithm: 'ecdsa-p256',
      validitySeconds: 3_600,
    },
    ca,
  );
  const { publicKey, privateKey } =
    alg === 'RS256'
      ? generateKeyPairSync('rsa', { modulusLength: 2048 })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const header = { alg, kid: 'one' };
  const server = createServer({ cert: leaf.certificate, key: Secret.valueOf(leaf.key) }, ({ url }, response) => {
    response.setHeader('content-type', 'application/json');
    response.end(
      JSON.stringify(
        url === '/keys'
          ? { keys: [{ ...publicKey.export({ format: 'jwk' }), ...header, use: 'sig' }] }
          : {
              issuer: urlOf(),
              jwks_uri: `${urlOf()}/keys`,
              response_types_supported: ['id_token'],
              subject_types_supported: ['public'],
              id_token_signing_alg_values_supported: [header.alg],
            },
      ),
    );
  });
  const urlOf = (): string => `https://${address}:${(server.address() as AddressInfo).port}`;
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, address, resolve);
  });
  return {
    url: urlOf(),
    ca: ca.certificate,
    token: (claims) => {
      const now = Math.floor(Date.now() / 1000);
      const body = { iss: urlOf(), aud: 'kubernetes', sub: 'one', iat: now, exp: now + 3_600, ...claims };
      const signed = [header, body].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
      return `${signed}.${sign('sha256', Buffer.from(signed), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
    },
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      server.close();
    },
  };
}
