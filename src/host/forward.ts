import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import type { KeelsonError } from '../model/errors.ts';
import { urlHost } from '../model/ip.ts';
import { withNativeSocket } from '../net/native-socket.ts';
import type { Master } from './master.ts';

export interface Forwards {
  readonly dial: (address: string, port: number, signal: AbortSignal) => Promise<Duplex>;
}

/** Manages the port forwards of one SSH connection. Each address and port gets at most one forward, which lasts as long as the connection. */
export function createForwards(
  master: Master,
  folder: string,
  lost: () => KeelsonError,
  nextName: () => string,
): Forwards {
  const sockets = new Map<string, Promise<string>>();

  async function forward(address: string, port: number): Promise<string> {
    const path = join(folder, nextName());
    const host = urlHost(address);
    // All callers that dial this address and port share one forward. So it gets its own abort signal, and no single caller can cancel it.
    const result = await master.control('forward', `${path}:${host}:${port}`, new AbortController().signal);
    if (!result.ok) throw await failed();
    return path;
  }

  async function failed(): Promise<KeelsonError> {
    await master.mayHaveEnded();
    return lost();
  }

  function socketFor(address: string, port: number): Promise<string> {
    const key = `${address} ${port}`;
    const existing = sockets.get(key);
    if (existing !== undefined) return existing;
    const made = forward(address, port);
    sockets.set(key, made);
    made.catch(() => sockets.delete(key));
    return made;
  }

  return {
    dial: async (address, port, signal) => {
      const path = await socketFor(address, port);
      signal.throwIfAborted();
      const socket = await connected(path);
      if (socket === null) throw await failed();
      if (signal.aborted) {
        socket.destroy();
        throw signal.reason;
      }
      return explainingRefusal(socket, `${address}:${port}`, master, lost);
    },
  };
}

function connected(path: string): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once('connect', () => resolve(socket));
    socket.once('error', () => resolve(null));
  });
}

/** How long to wait for the reason why a forwarded stream has closed. ssh writes the reason to its log, so it may arrive after the stream has closed. */
const REASON_MS = 100;

/**
 * Wraps a forwarded socket, so that a refused connection fails with the same error code as a direct connection. ssh accepts the local connection before it
 * knows whether the remote side accepts. If the remote side refuses, ssh only closes the socket without any data.
 */
function explainingRefusal(socket: Socket, place: string, master: Master, lost: () => KeelsonError): Duplex {
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => socket.resume(),
    write: (chunk, encoding, done) => {
      socket.write(chunk, encoding, done);
    },
    final: (done) => {
      socket.end(done);
    },
    destroy: (error, done) => {
      socket.destroy();
      done(error);
    },
  });
  const whyEnded = (): Promise<Error> => reason(place, master, lost);
  const listeners = {
    data: (chunk: Buffer): void => {
      if (!stream.push(chunk)) socket.pause();
    },
    end: (): void => {
      if (socket.bytesRead > 0) stream.push(null);
      else void whyEnded().then((error) => stream.destroy(error));
    },
    error: (error: Error): void => {
      if (socket.bytesRead > 0) stream.destroy(error);
      else void whyEnded().then((why) => stream.destroy(why));
    },
    close: (): void => {
      if (socket.bytesRead > 0 && !stream.readableEnded) stream.push(null);
    },
  };
  socket.pause();
  for (const [event, listener] of Object.entries(listeners)) socket.on(event, listener);
  // A socket reports its end only while somebody reads from it, and the caller may not read yet.
  socket.resume();
  const take = (): Socket | null => {
    if (socket.bytesRead > 0 || socket.readableEnded || socket.destroyed) return null;
    for (const [event, listener] of Object.entries(listeners)) socket.off(event, listener);
    // The TLS layer reports errors to the caller. This listener only prevents an unhandled error from crashing the process.
    socket.on('error', () => undefined);
    return socket;
  };
  return withNativeSocket(stream, { take, whyEnded });
}

async function reason(place: string, master: Master, lost: () => KeelsonError): Promise<Error> {
  const until = performance.now() + REASON_MS;
  for (;;) {
    if (!master.isAlive()) return Object.assign(new Error(lost().message), { code: 'ECONNABORTED' });
    const failure = master.takeForwardFailure();
    if (failure !== undefined) return Object.assign(new Error(`${place}: ${failure.text}`), { code: failure.code });
    if (performance.now() > until)
      return Object.assign(new Error(`${place} closed the connection`), { code: 'ECONNRESET' });
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
