import type { TLSSocket } from 'node:tls';
import { orAborted } from '../model/abort.ts';
import type { EtcdEndpoint } from '../ports/etcd-admin.ts';
import { type Dial, type OtherCredentialsSource, openTls, placeOf } from './connection.ts';
import { type Failed, failed, lostFailure } from './failure.ts';

/** The beginning of an HTTP/2 connection: the preface, and empty settings. The server answers with its own settings. */
const HTTP2 = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
]);
/** How long to wait for a TLS session ticket. If none arrives in this time, the request is sent anyway. */
const PATIENCE_MS = 1_000;
const HTTP1 = 'GET /version HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\n\r\n';

/**
 * Returns whether a port accepts these credentials. A successful handshake does not prove this: with TLS 1.3 the server refuses a client certificate only after
 * the handshake. So the server's first answer decides.
 */
export async function acceptsClient(
  endpoint: EtcdEndpoint,
  { dial, credentials }: { dial: Dial; credentials: OtherCredentialsSource },
  signal: AbortSignal,
): Promise<{ is: 'ok'; value: boolean } | Failed> {
  const own = await orAborted(credentials(), signal);
  if (own === null) return failed('other', 'there is no other CA');
  if (own === 'expired') return { is: 'ok', value: false };
  const open = () => openTls(endpoint, { dial, credentials: async () => own }, 'any', signal);
  const opened = await open();
  const isHttp2 = opened.is !== 'failed' && opened.socket.alpnProtocol === 'h2';
  const answer = await answerTo(isHttp2 ? HTTP2 : HTTP1, opened, endpoint, signal);
  // The peer port of etcd 3.5 offers HTTP/2, but closes a connection that uses it.
  return isHttp2 && answer.is === 'failed' ? answerTo(HTTP1, await open(), endpoint, signal) : answer;
}

async function answerTo(
  request: string | Buffer,
  opened: Awaited<ReturnType<typeof openTls>>,
  endpoint: EtcdEndpoint,
  signal: AbortSignal,
): Promise<{ is: 'ok'; value: boolean } | Failed> {
  // The server's certificate is not checked here, so a failure of the handshake is the server's refusal.
  if (opened.is === 'failed') return opened.reason === 'tls' ? { is: 'ok', value: false } : opened;
  const { socket } = opened;
  try {
    const answer = await orAborted(firstAnswer(socket, request), signal);
    if (answer === 'answered') return { is: 'ok', value: true };
    const failure = lostFailure(placeOf(endpoint), answer);
    return failure.reason === 'tls' ? { is: 'ok', value: false } : failure;
  } finally {
    socket.destroy();
  }
}

/** Sends a request, and resolves with `answered` when data arrives. If the connection closes or an alert arrives first, resolves with the connection's errors. */
function firstAnswer(socket: TLSSocket, request: string | Buffer): Promise<'answered' | readonly Error[]> {
  return new Promise((resolve) => {
    const errors: Error[] = [];
    socket.on('error', (error) => {
      errors.push(error);
      // A TLS alert resolves the promise at once, because the `close` event may never come. Node does not emit it if the connection closes some time after the
      // alert, as happens with kubectl's port forwarding.
      if (lostFailure('', errors).reason === 'tls') resolve(errors);
    });
    socket.once('data', () => resolve('answered'));
    socket.once('close', () => resolve(errors));
    const ask = (): void => {
      clearTimeout(late);
      if (!socket.destroyed) socket.write(request);
    };
    // With TLS 1.3, keelson waits for a session ticket before it sends the request. A server sends a ticket only after it has accepted the client's
    // certificate. Otherwise it sends an alert and closes the connection. If the server closed the connection with keelson's request still unread, the kernel
    // could drop the alert.
    const late = setTimeout(ask, socket.getProtocol() === 'TLSv1.3' ? PATIENCE_MS : 0);
    // The write is deferred, because Node never sends data that is written during the `session` event.
    socket.once('session', () => setImmediate(ask));
    socket.once('close', () => clearTimeout(late));
  });
}
