import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { constants, createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { reveal } from '../../src/model/reveal.ts';
import type { CertificatePair } from '../../src/ports/issuer.ts';

/** One request as the server saw it. */
export interface Seen {
  method: string;
  /** The path with the query. */
  path: string;
  headers: IncomingMessage['headers'];
  body: string;
  /** The subject of the client's certificate. */
  subject: string;
  /** The number of the connection, counted from 1. */
  connection: number;
}

export interface Reply {
  status?: number;
  headers?: Readonly<Record<string, string>>;
  /** An object is sent as JSON, text as plain text. */
  body?: object | string;
}

/** `reset` cuts the connection at once, and `cut` after the head and half of the body. `silent` gives no answer at all. Only HTTP/2 has the others: `refuse` turns the request away unprocessed, and `cancel` resets its stream after half of the body. */
export type Fault = 'reset' | 'cut' | 'silent' | 'refuse' | 'cancel';

export interface KubeServer {
  readonly seen: Seen[];
  /** Sets the answers from the next request on, in this order. The last one stays. */
  readonly answer: (...replies: readonly (Reply | Fault)[]) => void;
  /** Resolves when the server has seen this many requests. */
  readonly arrived: (count: number) => Promise<void>;
  readonly dial: () => Promise<Duplex>;
  readonly connections: () => number;
  /** Ends all open connections, as a server does that restarts. */
  readonly cutAll: () => void;
  readonly close: () => Promise<void>;
}

export interface KubeServerOptions {
  ca: string;
  serving: CertificatePair;
  /** The protocol that the server prefers; `h2` if absent, like an API server. */
  protocol?: 'h2' | 'http/1.1';
}

/**
 * Starts an https server with mutual TLS that records its requests and gives the answers that the test has set. As an API server does, it takes any certificate
 * in the handshake, and answers 401 when it does not accept the certificate.
 */
export async function kubeServer({ ca, serving, protocol = 'h2' }: KubeServerOptions): Promise<KubeServer> {
  const seen: Seen[] = [];
  const sockets = new Map<TLSSocket, number>();
  const waiting: { count: number; resolve: () => void }[] = [];
  let replies: readonly (Reply | Fault)[] = [{ body: {} }];
  let count = 0;

  const server = createSecureServer(
    {
      ca,
      cert: serving.certificate,
      key: reveal(serving.key),
      allowHTTP1: true,
      ALPNCallback: ({ protocols }) => (protocols.includes(protocol) ? protocol : 'http/1.1'),
      requestCert: true,
      rejectUnauthorized: false,
    },
    (request, response) => {
      void handle(request, response);
    },
  );
  // No connection ends by itself, so that no test depends on the clock.
  Object.assign(server, { keepAliveTimeout: 0 });
  server.on('secureConnection', (socket) => {
    sockets.set(socket, ++count);
    socket.on('error', () => undefined);
    socket.on('close', () => sockets.delete(socket));
  });
  server.on('tlsClientError', () => undefined);

  async function handle(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    // With HTTP/2, the request's own socket stands only for its stream.
    const socket = [...sockets.keys()].find(({ remotePort }) => remotePort === request.socket.remotePort);
    if (socket === undefined) return;
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    seen.push({
      method: request.method ?? '',
      path: request.url ?? '',
      headers: { host: request.authority, ...request.headers },
      body: Buffer.concat(chunks).toString('utf8'),
      subject: subjectOf(socket),
      connection: sockets.get(socket) ?? 0,
    });
    for (const waiter of waiting) if (seen.length >= waiter.count) waiter.resolve();
    if (!socket.authorized) return send(response, { status: 401, body: failure(401, 'Unauthorized', 'Unauthorized') });
    const [reply = {}, ...later] = replies;
    if (later.length > 0) replies = later;
    if (reply === 'silent') return;
    if (reply === 'reset') return void socket.destroy();
    if (reply === 'refuse') return request.stream.close(constants.NGHTTP2_REFUSED_STREAM);
    if (reply === 'cancel') return void response.write('half', () => request.stream.destroy(new Error('cancelled')));
    if (reply === 'cut') {
      response.writeHead(200, { 'content-type': 'application/json' });
      response.write('{"half":', () => socket.destroy());
      return;
    }
    const { connection, ...headers } = reply.headers ?? {};
    if (request.httpVersionMajor === 1) return send(response, reply);
    if (connection === 'close') request.stream.session?.close();
    send(response, { ...reply, headers });
  }

  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;

  return {
    seen,
    answer: (...next) => {
      replies = next;
    },
    arrived: (wanted) => {
      if (seen.length >= wanted) return Promise.resolve();
      const { promise, resolve } = Promise.withResolvers<void>();
      waiting.push({ count: wanted, resolve });
      return promise;
    },
    dial: async () => {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      return socket;
    },
    connections: () => count,
    cutAll: () => {
      for (const socket of sockets.keys()) socket.destroy();
    },
    close: async () => {
      for (const socket of sockets.keys()) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}

function subjectOf(socket: TLSSocket): string {
  const { subject } = socket.getPeerCertificate();
  return subject === undefined ? '' : `O=${String(subject.O)}, CN=${String(subject.CN)}`;
}

function send(response: Http2ServerResponse, { status = 200, headers = {}, body = {} }: Reply): void {
  const isText = typeof body === 'string';
  response.writeHead(status, { 'content-type': isText ? 'text/plain; charset=utf-8' : 'application/json', ...headers });
  const text = isText ? body : JSON.stringify(body);
  response.end(headers['content-encoding'] === 'gzip' ? gzipSync(text) : text);
}

/** Returns the API's own object for a request that failed. */
export function failure(code: number, reason: string, message: string, details: object = {}): object {
  return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, reason, details, code };
}
