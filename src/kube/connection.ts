import type { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { isIntermediate } from '../model/ca-chain.ts';
import type { HostId } from '../model/ids.ts';
import { rememberedByIdentity } from '../model/memoize.ts';
import { reveal } from '../model/reveal.ts';
import { certificatesIn } from '../model/trusted.ts';
import * as tls from '../net/tls.ts';
import type { KubeCredentials } from './credentials.ts';
import { dialFault, handshakeFault } from './faults.ts';

/**
 * Opens a raw byte stream to the API server's port on a control plane, for example through an SSH forward. With `port`, connects to that port of a node
 * instead.
 */
export type Dial = (host: HostId, signal: AbortSignal, port?: number) => Promise<Duplex>;

/** Every API server's certificate contains this name, independent of the server's addresses. */
export const SERVER_NAME = 'kubernetes';

/**
 * Opens a TLS connection. Rejects with the signal's reason, or with a `KeelsonError` that explains why there is no connection. Without credentials the server
 * is not verified: such a connection is only for reading the server's certificate, and must carry no request.
 */
export async function openTls(
  host: HostId,
  dial: Dial,
  credentials: KubeCredentials | null,
  signal: AbortSignal,
  protocols: readonly string[] = ['http/1.1'],
): Promise<TLSSocket> {
  const trust = credentials === null ? { rejectUnauthorized: false } : { secureContext: contextFor(host, credentials) };
  const options = { ...trust, servername: SERVER_NAME, ALPNProtocols: [...protocols] };
  const opened = await tls.openTls((s) => dial(host, s), options, signal);
  if (opened.is === 'open') return opened.socket;
  throw opened.at === 'dial' ? dialFault(host, opened.error) : handshakeFault(host, opened.error);
}

/** Connections share their context, because OpenSSL is slow to parse credentials. */
const contextOf = rememberedByIdentity(({ ca, cert, key }: KubeCredentials) =>
  createSecureContext({
    ca,
    cert,
    key: reveal(key),
    minVersion: 'TLSv1.2',
    // A company's intermediate needs this. It changes OpenSSL's error texts, so other CAs go without.
    allowPartialTrustChain: certificatesIn(ca).some(isIntermediate),
  }),
);

function contextFor(host: HostId, credentials: KubeCredentials): SecureContext {
  try {
    return contextOf(credentials);
  } catch (error) {
    throw handshakeFault(host, error);
  }
}
