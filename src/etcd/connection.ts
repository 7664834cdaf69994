import type { Duplex } from 'node:stream';
import { type ConnectionOptions, checkServerIdentity, type TLSSocket } from 'node:tls';
import { orAborted } from '../model/abort.ts';
import { urlHost } from '../model/ip.ts';
import { reveal } from '../model/reveal.ts';
import type { Secret } from '../model/secret.ts';
import * as tls from '../net/tls.ts';
import type { EtcdEndpoint } from '../ports/etcd-admin.ts';
import { dialFailure, type Failed, failed, handshakeFailure } from './failure.ts';

/** Opens a raw byte stream to the endpoint's address and port, for example through an SSH forward. */
export type Dial = (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Duplex>;

/** keelson's credentials as a client of etcd, all in PEM. */
export interface EtcdCredentials {
  /** The CA that must have signed the members' certificates. */
  ca: string;
  /** keelson's own client certificate. */
  cert: string;
  key: Secret;
}

/** Returns the credentials, or null for members that serve without TLS. Called for each connection, so that short-lived certificates can be renewed in between. */
export type CredentialsSource = () => Promise<EtcdCredentials | null>;

/** Returns a source that gives the same credentials to connections that are opened at the same moment, as those to all members are. */
export function sharedAtOnce(source: CredentialsSource): CredentialsSource {
  let shared: ReturnType<CredentialsSource> | undefined;
  return () => {
    if (shared === undefined)
      process.nextTick(() => {
        shared = undefined;
      });
    shared ??= source();
    return shared;
  };
}

/**
 * A CA rotation has two CAs, and only one signs the members' certificates. Returns client credentials from the other CA, `expired` if that CA has expired, or
 * null if there is no other CA.
 */
export type OtherCredentialsSource = () => Promise<EtcdCredentials | null | 'expired'>;

/** Which server certificates are accepted. `any` skips the verification, for callers that only inspect the server's certificate. */
export type Trust = 'our-ca' | 'any';

export type Opened = { is: 'open'; socket: TLSSocket } | Failed;

export function placeOf(endpoint: EtcdEndpoint): string {
  return `${urlHost(endpoint.address)}:${endpoint.port}`;
}

type Way = { dial: Dial; credentials: CredentialsSource };

/** Opens a connection for etcd's protocol, with TLS when there are credentials. Rejects with the errors of `openTls`. */
export async function openMember(
  endpoint: EtcdEndpoint,
  { dial, credentials }: Way,
  signal: AbortSignal,
): Promise<{ is: 'open'; socket: Duplex } | Failed> {
  const own = await orAborted(credentials(), signal);
  const place = placeOf(endpoint);
  if (own !== null) {
    const opened = await withTls(endpoint, dial, own, 'our-ca', signal);
    if (opened.is === 'failed' || opened.socket.alpnProtocol === 'h2') return opened;
    opened.socket.destroy();
    return failed('other', `${place} does not speak etcd's protocol`);
  }
  try {
    return { is: 'open', socket: await orAborted(dial(endpoint, signal), signal) };
  } catch (error) {
    signal.throwIfAborted();
    return dialFailure(place, error);
  }
}

/** Opens a TLS connection to a member. If `signal` is aborted, rejects with the abort reason. If `credentials()` fails, rejects with that error. */
export async function openTls(
  endpoint: EtcdEndpoint,
  { dial, credentials }: Way,
  trust: Trust,
  signal: AbortSignal,
): Promise<Opened> {
  const own = await orAborted(credentials(), signal);
  if (own === null) return failed('tls', `${placeOf(endpoint)} serves without TLS`);
  return withTls(endpoint, dial, own, trust, signal);
}

async function withTls(
  endpoint: EtcdEndpoint,
  dial: Dial,
  credentials: EtcdCredentials,
  trust: Trust,
  signal: AbortSignal,
): Promise<Opened> {
  const options = tlsOptions(endpoint, credentials, trust);
  const opened = await tls.openTls((s) => dial(endpoint, s), options, signal);
  if (opened.is === 'open') return opened;
  const place = placeOf(endpoint);
  return opened.at === 'dial' ? dialFailure(place, opened.error) : handshakeFailure(place, opened.error);
}

function tlsOptions(endpoint: EtcdEndpoint, credentials: EtcdCredentials, trust: Trust): ConnectionOptions {
  const own = { cert: credentials.cert, key: reveal(credentials.key) };
  if (trust === 'any') return { ...own, rejectUnauthorized: false, ALPNProtocols: ['h2', 'http/1.1'] };
  return {
    ...own,
    ca: credentials.ca,
    // The CA may be an intermediate CA, and keelson may not have its root certificate. etcd's members also trust such a CA without its root.
    allowPartialTrustChain: true,
    ALPNProtocols: ['h2'],
    // Verifies the certificate against the member's address. The option `servername` cannot do this, because TLS allows no IP address as a server name (RFC
    // 6066).
    checkServerIdentity: (_, certificate) => checkServerIdentity(endpoint.address, certificate),
  };
}
