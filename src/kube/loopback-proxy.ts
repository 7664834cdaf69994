import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import type { KubeCall } from '../ports/kube-api.ts';
import { openTls, SERVER_NAME } from './connection.ts';
import { type CurrentCredentials, currentCredentials } from './credentials.ts';
import type { LinksOptions } from './links.ts';

export interface LoopbackProxy {
  /**
   * The URL at which a local program, such as helm, reaches this proxy. Its random path keeps other users of this computer out, so the URL must not appear in
   * argv or in messages.
   */
  readonly url: string;
  /** Throws the error of the last attempt to connect to the API server, if that attempt has failed. */
  readonly throwIfUnreachable: () => void;
  readonly close: () => void;
}

/**
 * Lets a program on this computer reach one API server with keelson's credentials. No key reaches the program or the disk, and the program loses its access
 * when keelson ends. So if keelson is killed, a helm process that is still running cannot write to the cluster during the next run.
 */
export async function startLoopbackProxy(
  { dial, credentials, clock }: LinksOptions,
  call: KubeCall,
): Promise<LoopbackProxy> {
  if (credentials === 'none') throw new Error('a proxy needs credentials');
  const current = currentCredentials(credentials, clock);
  const prefix = `/${randomBytes(24).toString('hex')}`;
  /**
   * One connection pool for each client certificate. An API server checks the certificate's expiry at every request, so connections with an old certificate
   * must not be reused after a renewal.
   */
  const agents = new Map<CurrentCredentials, Agent>();
  let failure: unknown;

  async function connect(mine: CurrentCredentials): Promise<Duplex> {
    failure = undefined;
    return openTls(call.on, dial, mine, call.signal).catch((error: unknown) => {
      failure = error;
      throw error;
    });
  }

  async function forward(asked: IncomingMessage, answer: ServerResponse): Promise<void> {
    const { method, url = '', headers } = asked;
    if (!url.startsWith(`${prefix}/`)) return void answer.writeHead(403).end();
    const mine = await current();
    const agent = agents.get(mine) ?? new Connections(() => connect(mine));
    agents.set(mine, agent);
    const sent = request({ agent, method, path: url.slice(prefix.length), headers: { ...headers, host: SERVER_NAME } });
    sent.on('error', () => answer.destroy());
    sent.on('response', (response) => {
      // Sends the headers at once, because a watch may have no event to send yet.
      answer.writeHead(response.statusCode ?? 502, response.headers).flushHeaders();
      pipeline(response, answer, () => undefined);
    });
    asked.pipe(sent);
  }

  const server = createServer((asked, answer) => void forward(asked, answer).catch(() => answer.destroy()));
  // Turns off the timeout for idle connections. With a timeout, a client might send a write request just as the server closes the connection. The client would
  // not retry that request.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`,
    throwIfUnreachable: () => {
      if (failure !== undefined) throw failure;
    },
    close: () => {
      server.close().closeAllConnections();
      for (const agent of agents.values()) agent.destroy();
    },
  };
}

/** An HTTP agent that keeps its connections, and opens them with the given function. */
class Connections extends Agent {
  readonly #open: () => Promise<Duplex>;

  constructor(open: () => Promise<Duplex>) {
    super({ keepAlive: true });
    this.#open = open;
  }

  override createConnection(_: unknown, callback?: (error: Error | null, stream: Duplex) => void): undefined {
    this.#open().then((socket) => callback?.(null, socket), callback as (error: Error) => void);
  }
}
