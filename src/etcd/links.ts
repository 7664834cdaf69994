import { orAborted } from '../model/abort.ts';
import { telling } from '../net/tls.ts';
import type { EtcdEndpoint } from '../ports/etcd-admin.ts';
import { type CredentialsSource, type Dial, openMember, placeOf } from './connection.ts';
import type { Failed } from './failure.ts';
import { grpcSession, type ServerStream, type Unary } from './grpc.ts';

/** One HTTP/2 session to one member. */
export interface Link {
  readonly unary: Unary;
  readonly stream: ServerStream;
  /** The errors that the connection itself has reported. */
  readonly errors: readonly Error[];
}

export interface HeldLink extends Link {
  /** Makes the next call open a new connection. Calls that are still running keep the old connection. */
  readonly retire: () => void;
  /** Must be called exactly once, when the caller no longer needs the connection. */
  readonly release: () => void;
}

export interface Links {
  /**
   * Waits for the member's connection, which concurrent calls share. `reached` is called as soon as a stream to the member's port is open. Rejects with the
   * errors of `openMember`.
   */
  readonly acquire: (
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    reached: () => void,
  ) => Promise<({ is: 'link' } & HeldLink) | Failed>;
  /** Closes all connections at once. */
  readonly close: () => void;
}

interface Entry {
  /** Resolves when a stream to the member's port is open. Stays pending if no stream can be opened. */
  readonly reached: Promise<void>;
  readonly opened: Promise<{ is: 'open'; link: Link } | Failed>;
  /** Closes the connection, or cancels the attempt to open it. */
  readonly controller: AbortController;
  state: 'opening' | 'open' | 'retired';
  users: number;
}

export function createLinks(from: { dial: Dial; credentials: CredentialsSource }): Links {
  const entries = new Map<string, Entry>();
  // All connections, including retired ones that are still in use.
  const living = new Set<Entry>();

  function retire(place: string, entry: Entry): void {
    entry.state = 'retired';
    if (entries.get(place) === entry) entries.delete(place);
    if (entry.users === 0) end(entry);
  }

  function end(entry: Entry): void {
    living.delete(entry);
    entry.controller.abort(new Error('the connection is no longer needed'));
  }

  function release(place: string, entry: Entry): void {
    entry.users -= 1;
    if (entry.users > 0) return;
    // If no caller waits for the connection any more, the attempt to open it is stopped.
    if (entry.state !== 'open') retire(place, entry);
  }

  function start(place: string, endpoint: EtcdEndpoint): Entry {
    const controller = new AbortController();
    const { promise: reached, resolve } = Promise.withResolvers<void>();
    const by = { ...from, dial: telling(from.dial, resolve) };
    const opening = open(endpoint, by, controller.signal, () => retire(place, entry));
    const entry: Entry = { reached, opened: opening, controller, state: 'opening', users: 0 };
    opening.then(
      (result) => {
        if (result.is === 'failed') retire(place, entry);
        else if (entry.state === 'opening') entry.state = 'open';
      },
      () => retire(place, entry),
    );
    entries.set(place, entry);
    living.add(entry);
    return entry;
  }

  async function acquire(
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    reached: () => void,
  ): Promise<({ is: 'link' } & HeldLink) | Failed> {
    // The connection's key includes the machine, because a loopback address means a different member on each machine.
    const place = `${endpoint.host} ${placeOf(endpoint)}`;
    const entry = entries.get(place) ?? start(place, endpoint);
    entry.users += 1;
    void entry.reached.then(reached);
    try {
      const result = await orAborted(entry.opened, signal);
      if (result.is === 'open') {
        const hold = { retire: () => retire(place, entry), release: () => release(place, entry) };
        return { is: 'link', ...result.link, ...hold };
      }
      release(place, entry);
      return result;
    } catch (error) {
      // If the connection is still being opened, it has taken too long. It is retired, so that the next caller opens a new one instead of waiting.
      if (entry.state === 'opening') retire(place, entry);
      release(place, entry);
      throw error;
    }
  }

  return {
    acquire,
    close: () => {
      entries.clear();
      for (const entry of living) end(entry);
    },
  };
}

async function open(
  endpoint: EtcdEndpoint,
  from: { dial: Dial; credentials: CredentialsSource },
  signal: AbortSignal,
  onClose: () => void,
): Promise<{ is: 'open'; link: Link } | Failed> {
  const opened = await openMember(endpoint, from, signal);
  if (opened.is === 'failed') return opened;
  const { socket } = opened;
  const errors: Error[] = [];
  socket.once('error', (error) => errors.push(error));
  socket.once('close', onClose);
  const session = grpcSession(socket, placeOf(endpoint));
  const end = (): void => {
    session.close();
    socket.destroy();
  };
  signal.addEventListener('abort', end, { once: true });
  if (signal.aborted) end();
  return { is: 'open', link: { unary: session.unary, stream: session.stream, errors } };
}
