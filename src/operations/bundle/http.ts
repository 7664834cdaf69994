import { Agent, type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { type Environment, proxyFor, proxyHeaders, TunnelAgent } from './proxy.ts';
import { Refused, Transient } from './retry.ts';

export interface Ask {
  readonly headers?: Readonly<Record<string, string>>;
  /** The `Authorization` header. `value` is sent only to `origin`, so a redirect to another origin does not get the credentials. */
  readonly authorization?: { readonly origin: string; readonly value: string };
}

export interface Reply {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  /** The URL of the answer, after all redirects. */
  readonly url: URL;
  /** The caller must read this stream or destroy it. */
  readonly body: IncomingMessage;
}

export interface Http {
  /** Sends a GET request and follows redirects. Rejects for a status that reports a temporary failure. Any other status is returned. */
  readonly get: (url: URL, ask: Ask, signal: AbortSignal) => Promise<Reply>;
  readonly close: () => void;
}

const MOST_REDIRECTS = 10;
/** The longest time without data from the server, before and during its answer. */
const SILENCE_MS = 30_000;

export function httpClient(env: Environment, silenceMs = SILENCE_MS): Http {
  const direct = { http: new Agent({ keepAlive: true }), https: new HttpsAgent({ keepAlive: true }) };
  const tunnels = new Map<string, TunnelAgent>();

  function tunnelOf(proxy: URL): TunnelAgent {
    const tunnel = tunnels.get(proxy.href) ?? new TunnelAgent(proxy);
    tunnels.set(proxy.href, tunnel);
    return tunnel;
  }

  function start(url: URL, headers: Readonly<Record<string, string>>, signal: AbortSignal): ClientRequest {
    const proxy = proxyFor(url, env);
    const options = { headers, signal, timeout: silenceMs };
    if (url.protocol === 'https:')
      return httpsRequest(url, { ...options, agent: proxy === null ? direct.https : tunnelOf(proxy) });
    if (proxy === null) return httpRequest(url, { ...options, agent: direct.http });
    // An HTTP proxy expects the full URL as the request path. Only the proxy's origin is passed to Node. Otherwise Node would send the credentials in the
    // proxy's URL to the target server.
    return (proxy.protocol === 'https:' ? httpsRequest : httpRequest)(proxy.origin, {
      ...options,
      agent: proxy.protocol === 'https:' ? direct.https : direct.http,
      path: url.href,
      headers: { ...headers, ...proxyHeaders(proxy), host: url.host },
    });
  }

  async function once(url: URL, { headers, authorization }: Ask, signal: AbortSignal): Promise<IncomingMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const own = authorization?.origin === url.origin ? { authorization: authorization.value } : {};
    const asked = start(url, { 'user-agent': 'keelson', 'accept-encoding': 'identity', ...headers, ...own }, signal);
    let body: IncomingMessage | undefined;
    asked.once('response', (response) => {
      body = response;
      resolve(response);
    });
    asked.once('timeout', () => {
      const silence = new Transient(`${url.host} has been silent for ${silenceMs / 1000} s`);
      // Passes the timeout error to the response stream. Otherwise its reader would see only a closed connection.
      body?.destroy(silence);
      asked.destroy(silence);
    });
    // This handles errors before the response starts. Later errors reach the caller through the body stream.
    asked.on('error', reject);
    asked.end();
    return promise;
  }

  async function get(first: URL, ask: Ask, signal: AbortSignal): Promise<Reply> {
    let url = first;
    for (let n = 0; n <= MOST_REDIRECTS; n++) {
      const body = await once(url, ask, signal).catch((error: unknown) => {
        signal.throwIfAborted();
        throw Transient.of(error, url);
      });
      const status = body.statusCode ?? 0;
      const { location } = body.headers;
      if (![301, 302, 303, 307, 308].includes(status) || location === undefined) {
        if (isPassing(status)) {
          discard(body);
          throw new Transient(`${url.host} answers with status ${status}`, pauseOf(body.headers['retry-after']));
        }
        return { status, headers: body.headers, url, body };
      }
      discard(body);
      url = redirected(url, location);
    }
    throw new Refused(`${first.host} redirects without end`);
  }

  return {
    get,
    close: () => {
      for (const agent of [direct.http, direct.https, ...tunnels.values()]) agent.destroy();
    },
  };
}

/** Drains a response body that is not needed, so that the connection can be reused. */
export function discard(body: IncomingMessage): void {
  body.on('error', () => undefined).resume();
}

function redirected(from: URL, location: string): URL {
  const to = URL.parse(location, from.href);
  if (to === null || !['http:', 'https:'].includes(to.protocol))
    throw new Refused(`${from.host} redirects to an invalid URL`);
  if (from.protocol === 'https:' && to.protocol === 'http:')
    throw new Refused(`${from.host} redirects to ${to.host} without TLS`);
  return to;
}

function isPassing(status: number): boolean {
  return status === 408 || status === 429 || status >= 500;
}

/** Reads `Retry-After`, which is a number of seconds or a date. */
function pauseOf(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - Date.now();
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}

/** Reads a response body into memory. Rejects if it is larger than `mostBytes`. */
export async function bytesOf({ body, url }: Reply, mostBytes: number, signal: AbortSignal): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let size = 0;
  try {
    for await (const piece of body as AsyncIterable<Buffer>) {
      size += piece.length;
      if (size > mostBytes) throw new Refused(`${url.href} is larger than ${mostBytes} bytes`);
      pieces.push(piece);
    }
  } catch (error) {
    signal.throwIfAborted();
    throw Transient.of(error, url);
  }
  return Buffer.concat(pieces);
}
