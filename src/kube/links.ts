import { orAborted } from '../model/abort.ts';
import type { HostId } from '../model/ids.ts';
import { telling } from '../net/tls.ts';
import type { Clock } from '../ports/clock.ts';
import { type Dial, openTls, SERVER_NAME } from './connection.ts';
import { type CredentialsSource, currentCredentials } from './credentials.ts';
import { dialFault } from './faults.ts';
import { httpLink, type Link } from './link.ts';

export interface HeldLink extends Link {
  /** Whether the connection was used for an earlier request. If so, the server may have closed it unnoticed. */
  readonly isUsed: boolean;
  /** Must be called once after the answer has arrived, but not after `close`. */
  readonly release: () => void;
}

export interface Links {
  /**
   * Returns a connection for the caller's exclusive use: an idle one if possible, otherwise a new one. Calls `reached` as soon as a stream to the server's port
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
}

/**
 * The number of idle connections that stay open for each control plane. Consecutive calls use the same connection. Concurrent calls use different ones, so that
 * no call waits for another call's slow answer. One reading of the cluster makes some forty calls at once, and a step that waits repeats it. Each new
 * connection would cost two round trips and a TLS handshake.
 */
const MAX_IDLE = 48;

export function createLinks({ dial, credentials, clock }: LinksOptions): Links {
  const anew = () => (credentials === 'none' ? null : currentCredentials(credentials, clock));
  let current = anew();
  const idle = new Map<HostId, Kept[]>();
  const living = new Set<Link>();
  let closed = false;

  function end(link: Link): void {
    living.delete(link);
    link.close();
  }

  function held(host: HostId, kept: Kept, isUsed: boolean): HeldLink {
    const { link } = kept;
    return {
      send: link.send,
      isOpen: link.isOpen,
      isUsed,
      close: () => {
        // The idle connections to this server may have the same fault, and each would cost a further try or timeout.
        for (const one of [kept, ...(idle.get(host) ?? [])]) end(one.link);
        idle.delete(host);
      },
      release: () => {
        const others = usable(host);
        if (closed || !link.isOpen() || others.length >= MAX_IDLE) return end(link);
        idle.set(host, [...others, kept]);
      },
    };
  }

  /** Returns the idle connections to this control plane's API server that can still be used, and closes its other idle connections. */
  function usable(host: HostId): Kept[] {
    const now = clock.now().getTime();
    const all = idle.get(host) ?? [];
    const good = all.filter(({ link, goodUntil, source }) => link.isOpen() && now < goodUntil && source === current);
    for (const kept of all) if (!good.includes(kept)) end(kept.link);
    return good;
  }

  async function opened(host: HostId, signal: AbortSignal, reached: () => void): Promise<Kept> {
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
    const socket = await openTls(host, telling(dial, reached), mine, signal);
    return { link: httpLink(socket, SERVER_NAME), goodUntil: mine.goodUntil, source };
  }

  return {
    acquire: async (host, signal, reached) => {
      const idling = usable(host);
      const last = idling.pop();
      idle.set(host, idling);
      if (last !== undefined) {
        reached();
        return held(host, last, true);
      }
      const kept = await opened(host, signal, reached);
      living.add(kept.link);
      return held(host, kept, false);
    },
    renew: () => {
      current = anew();
    },
    close: () => {
      closed = true;
      idle.clear();
      for (const link of living) end(link);
    },
  };
}
