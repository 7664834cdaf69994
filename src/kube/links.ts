import { orAborted } from '../model/abort.ts';
import type { HostId } from '../model/ids.ts';
import { telling } from '../net/tls.ts';
import type { Clock } from '../ports/clock.ts';
import { type Dial, openTls, SERVER_NAME } from './connection.ts';
import { type CredentialsSource, currentCredentials } from './credentials.ts';
import { dialFault } from './faults.ts';
import { http2Link } from './http2-link.ts';
import { httpLink, type Link } from './link.ts';

export interface HeldLink extends Pick<Link, 'send'> {
  /** Whether the connection was used for an earlier request. If so, the server may have closed it unnoticed. */
  readonly isUsed: boolean;
  /** Must be called once after the answer has arrived, but not after `close`. */
  readonly release: () => void;
  /** Ends the use of this connection after a failure. Other requests on it continue. */
  readonly close: () => void;
}

export interface Links {
  /**
   * Returns a connection for one request: an open one if possible, otherwise a new one. Calls `reached` as soon as a stream to the server's port
   * is open. Rejects with the errors of `openTls`.
   */
  readonly acquire: (host: HostId, signal: AbortSignal, reached: () => void) => Promise<HeldLink>;
  /** Makes later API requests fetch new credentials and open new connections. Requests that are in progress continue. */
  readonly renew: () => void;
  /** Closes all connections at once. */
  readonly close: () => void;
}

export interface LinksOptions {
  dial: Dial;
  /** `none`: the stream leads to a proxy on this computer, which handles TLS and credentials itself. */
  credentials: CredentialsSource | 'none';
  clock: Clock;
}

interface Kept {
  link: Link;
  goodUntil: number;
  /** The function that supplied this connection's credentials. After `renew` has replaced the function, the connection is not reused. */
  source: unknown;
  /** The number of requests in progress. */
  users: number;
  isUsed: boolean;
}

/** A connection that is being opened. `done` rejects if that fails, but not if its caller gives up. */
interface Opening {
  reached: Promise<void>;
  done: Promise<unknown>;
}

/**
 * The number of idle connections that stay open for each control plane. One reading of the cluster makes some forty calls at once, and a step that waits
 * repeats it. With HTTP/2 they share one connection. With HTTP/1.1, as through kubectl's proxy, each needs its own.
 */
const MAX_IDLE = 48;

export function createLinks({ dial, credentials, clock }: LinksOptions): Links {
  const anew = () => (credentials === 'none' ? null : currentCredentials(credentials, clock));
  let current = anew();
  // The connections that may get further requests.
  const pools = new Map<HostId, Set<Kept>>();
  const openings = new Map<HostId, Opening>();
  const living = new Set<Link>();
  let closed = false;

  function end(link: Link): void {
    living.delete(link);
    link.close();
  }

  function retire(host: HostId, kept: Kept): void {
    pools.get(host)?.delete(kept);
    if (kept.users === 0) end(kept.link);
  }

  function held(host: HostId, kept: Kept): HeldLink {
    const idle = (): Kept[] => usable(host).filter(({ users }) => users === 0);
    kept.users += 1;
    return {
      send: kept.link.send,
      isUsed: kept.isUsed,
      close: () => {
        kept.users -= 1;
        // The idle connections to this server may have the same fault, and each would cost a further try or timeout.
        for (const one of new Set([kept, ...idle()])) retire(host, one);
      },
      release: () => {
        kept.users -= 1;
        kept.isUsed = true;
        if (closed || pools.get(host)?.has(kept) !== true || idle().length > MAX_IDLE) retire(host, kept);
      },
    };
  }

  /** Returns the connections to this control plane's API server that can still be used, and retires its others. */
  function usable(host: HostId): Kept[] {
    const now = clock.now().getTime();
    const pool = pools.get(host) ?? [];
    for (const kept of pool)
      if (!kept.link.isOpen() || now >= kept.goodUntil || kept.source !== current) retire(host, kept);
    return [...pool];
  }

  function free(host: HostId): Kept | undefined {
    return usable(host).find(({ link, users }) => users < link.capacity);
  }

  async function opened(
    host: HostId,
    signal: AbortSignal,
    reached: () => void,
  ): Promise<Omit<Kept, 'users' | 'isUsed'>> {
    const source = current;
    if (source === null) {
      const stream = await orAborted(dial(host, signal), signal).catch((error: unknown) => {
        signal.throwIfAborted();
        throw dialFault(host, error);
      });
      reached();
      return { link: httpLink(stream, 'localhost'), goodUntil: Number.POSITIVE_INFINITY, source };
    }
    const mine = await orAborted(source(), signal);
    const socket = await openTls(host, telling(dial, reached), mine, signal, ['h2', 'http/1.1']);
    const link = (socket.alpnProtocol === 'h2' ? http2Link : httpLink)(socket, SERVER_NAME);
    return { link, goodUntil: mine.goodUntil, source };
  }

  function added(host: HostId, signal: AbortSignal, reached: () => void): Promise<HeldLink> {
    const way = Promise.withResolvers<void>();
    void way.promise.then(reached);
    const made = opened(host, signal, way.resolve)
      .then((one) => {
        const kept = { ...one, users: 0, isUsed: false };
        living.add(kept.link);
        pools.set(host, (pools.get(host) ?? new Set<Kept>()).add(kept));
        return held(host, kept);
      })
      .finally(() => openings.delete(host));
    const done = made.catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    done.catch(() => undefined);
    openings.set(host, { reached: way.promise, done });
    return made;
  }

  return {
    acquire: async (host, signal, reached) => {
      const opening = openings.get(host);
      if (opening !== undefined && free(host) === undefined) {
        void opening.reached.then(reached);
        await orAborted(opening.done, signal);
      }
      const kept = free(host);
      if (kept === undefined) return added(host, signal, reached);
      reached();
      return held(host, kept);
    },
    renew: () => {
      current = anew();
      openings.clear();
    },
    close: () => {
      closed = true;
      pools.clear();
      for (const link of living) end(link);
    },
  };
}
