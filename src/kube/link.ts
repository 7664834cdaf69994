import { Agent, type IncomingHttpHeaders, type OutgoingHttpHeaders, request } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { userAgentOf } from '../model/user-agent.ts';

export interface Ask {
  method: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  /** The request's URL path, including the query string. */
  path: string;
  headers?: Readonly<Record<string, string>>;
  body?: { type: string; text: string };
  /** The maximum size of an answer's body. */
  maxBytes: number;
}

export interface Answer {
  status: number;
  headers: IncomingHttpHeaders;
  text: string;
}

/** The result of one request. `lost` means that the connection closed, or that the answer is not HTTP. `isUnprocessed` is the server's promise that it has ignored the request. */
export type Exchanged =
  { is: 'answer'; answer: Answer } | { is: 'lost'; error: unknown; isUnprocessed?: boolean } | { is: 'too-large' };

/** One connection to one API server. The caller must close it after any result except an answer. */
export interface Link {
  /** The number of requests that may be in progress at a time. */
  readonly capacity: number;
  readonly send: (ask: Ask, signal: AbortSignal) => Promise<Exchanged>;
  /** False as soon as the connection is known to have ended. */
  readonly isOpen: () => boolean;
  readonly close: () => void;
}

/** An HTTP agent that keeps the given connection open between requests, and never opens a connection itself. TLS is already set up on the given connection. */
class OneConnection extends Agent {
  #socket: Duplex | null;

  constructor(socket: Duplex) {
    super({ keepAlive: true, maxSockets: 1 });
    this.#socket = socket;
  }

  override createConnection(_: unknown, callback?: (error: Error | null, stream: Duplex) => void): Duplex | undefined {
    const socket = this.#socket;
    this.#socket = null;
    if (socket !== null) return socket;
    // Node asks for a second connection only if the first was lost between two requests. This agent never opens one, so the request fails.
    (callback as ((error: Error) => void) | undefined)?.(ended);
    return undefined;
  }
}

export const ended = Object.assign(new Error('the connection has ended'), { code: 'ECONNRESET' });

/** Returns an HTTP/1.1 link over an open socket. `host` is the value of the Host header. */
export function httpLink(socket: Duplex, host: string): Link {
  const agent = new OneConnection(socket);
  let open = !socket.destroyed;
  const close = (): void => {
    open = false;
    agent.destroy();
    socket.destroy();
  };
  socket.once('end', () => {
    open = false;
  });
  socket.once('close', () => {
    open = false;
  });
  return {
    capacity: 1,
    send: async (ask, signal) => {
      const exchanged = await exchange(agent, host, ask, signal);
      if (exchanged.is === 'answer' && exchanged.answer.headers.connection?.toLowerCase() === 'close') close();
      return exchanged;
    },
    isOpen: () => open,
    close,
  };
}

function exchange(agent: Agent, host: string, ask: Ask, signal: AbortSignal): Promise<Exchanged> {
  const { promise, resolve, reject } = Promise.withResolvers<Exchanged>();
  const lost = (error: unknown): void => {
    if (signal.aborted) reject(signal.reason);
    else resolve({ is: 'lost', error });
  };
  const sent = request({ agent, host, method: ask.method, path: ask.path, signal, headers: headersOf(ask) });
  sent.on('error', lost);
  sent.on('response', (response) => {
    response.on('error', lost);
    response.on('close', () => lost(ended));
    collect(response, { status: response.statusCode ?? 0, headers: response.headers }, ask.maxBytes, (exchanged) => {
      resolve(exchanged);
      if (exchanged.is === 'too-large') sent.destroy();
    });
  });
  sent.end(ask.body?.text);
  return promise;
}

export function headersOf({ headers, body }: Ask): OutgoingHttpHeaders {
  return {
    accept: 'application/json, */*',
    'user-agent': userAgentOf({}),
    ...headers,
    // Set explicitly, because Node sends the body of a DELETE without its length.
    ...(body === undefined ? {} : { 'content-type': body.type, 'content-length': Buffer.byteLength(body.text) }),
  };
}

export function collect(
  response: Readable,
  { status, headers }: Omit<Answer, 'text'>,
  maxBytes: number,
  done: (exchanged: Exchanged) => void,
): void {
  const chunks: Buffer[] = [];
  let size = 0;
  response.on('data', (chunk: Buffer) => {
    size += chunk.length;
    if (size > maxBytes) return done({ is: 'too-large' });
    chunks.push(chunk);
  });
  response.on('end', () => {
    try {
      const sent = Buffer.concat(chunks);
      const body = headers['content-encoding'] === 'gzip' ? gunzipSync(sent, { maxOutputLength: maxBytes }) : sent;
      done({ is: 'answer', answer: { status, headers, text: body.toString('utf8') } });
    } catch (error) {
      done(error instanceof RangeError ? { is: 'too-large' } : { is: 'lost', error });
    }
  });
}
