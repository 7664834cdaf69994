import { type ClientHttp2Session, connect, constants } from 'node:http2';
import type { Duplex } from 'node:stream';
import { type Ask, collect, type Exchanged, ended, headersOf, type Link } from './link.ts';

/** An API server allows at least this many streams by default. */
const STREAMS = 100;
/** The flow-control window. With the default of 64 KiB, a long list would take many round trips. */
const WINDOW = 4 * 1024 * 1024;
/** Unsent bodies count towards this limit, above which Node drops answers. Its default is 10 MB, and an API server takes bodies of 3 MiB. */
const MEMORY_MB = STREAMS * 4;

/** Returns an HTTP/2 link over an open socket. */
export function http2Link(socket: Duplex, host: string): Link {
  const session = connect(`https://${host}`, {
    createConnection: () => socket,
    maxSessionMemory: MEMORY_MB,
    settings: { enablePush: false, initialWindowSize: WINDOW },
  });
  session.once('connect', () => session.destroyed || session.setLocalWindowSize(WINDOW));
  // Each stream gets the session's error, too.
  session.on('error', () => undefined);
  const isOpen = (): boolean => !session.closed && !session.destroyed;
  return {
    capacity: STREAMS,
    send: async (ask, signal) => (isOpen() ? exchange(session, host, ask, signal) : { is: 'lost', error: ended }),
    isOpen,
    close: () => {
      session.destroy();
      socket.destroy();
    },
  };
}

function exchange(session: ClientHttp2Session, host: string, ask: Ask, signal: AbortSignal): Promise<Exchanged> {
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Exchanged>();
  const stream = session.request(
    { ':authority': host, ':method': ask.method, ':path': ask.path, ...headersOf(ask) },
    { endStream: ask.body === undefined, signal },
  );
  const lost = (error: unknown): void => {
    if (signal.aborted) reject(signal.reason);
    else resolve({ is: 'lost', error, isUnprocessed: stream.rstCode === constants.NGHTTP2_REFUSED_STREAM });
  };
  stream.on('error', lost);
  stream.on('close', () => lost(ended));
  stream.on('response', (headers) => {
    collect(stream, { status: headers[':status'] ?? 0, headers }, ask.maxBytes, (exchanged) => {
      // Node also ends the body of a stream that was cut.
      if (stream.rstCode || session.destroyed) return lost(ended);
      resolve(exchanged);
      if (exchanged.is === 'too-large') stream.destroy();
    });
  });
  if (ask.body !== undefined) stream.end(ask.body.text);
  return promise;
}
