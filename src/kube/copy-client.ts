import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { KeelsonError } from '../model/errors.ts';

/** The API server ends a request after a minute by itself. */
const SILENCE_MS = 90_000;

/** A client of the temporary API server that serves a backup. */
export interface CopyClient extends Disposable {
  /** A kubeconfig for programs on this computer. It works until the client is disposed of. */
  readonly kubeconfig: string;
  readonly get: (path: string, signal: AbortSignal, accept?: string) => Promise<{ status: number; body: string }>;
  readonly isReady: (signal: AbortSignal) => Promise<boolean>;
}

interface Access {
  dial: () => Promise<Duplex>;
  ca: string;
  token: string;
}

/** Opens a port on this computer's loopback that leads to the server. TLS runs from end to end, so the port is useless without the token. */
export async function openCopyClient({ dial, ca, token }: Access): Promise<CopyClient> {
  // If sshd forbids forwarding, its error appears here instead of as a broken connection.
  (await dial()).on('error', () => undefined).destroy();
  const listener = createServer({ noDelay: true }, (near) => {
    near.on('error', () => undefined);
    dial()
      .then((far) => pipeline(near, far, near, () => undefined))
      .catch(() => near.destroy());
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const server = `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  const agent = new Agent({ ca, keepAlive: true });
  const request: CopyClient['get'] = async (path, signal, accept = 'application/json') => {
    const options = { agent, signal, timeout: SILENCE_MS, headers: { accept, authorization: `Bearer ${token}` } };
    try {
      const reply = await new Promise<IncomingMessage>((resolve, reject) => {
        const sent = get(`${server}${path}`, options, resolve).on('error', reject);
        sent.on('timeout', () => sent.destroy(new Error('it does not answer')));
      });
      return { status: reply.statusCode ?? 0, body: await text(reply) };
    } catch (cause) {
      const message = `a request to the copy of the backup failed: ${(cause as Error).message}`;
      throw new KeelsonError('backup.unserved', message, { cause });
    }
  };
  return {
    kubeconfig: kubeconfigOf(server, ca, token),
    get: request,
    // The server's informers never sync if a Secret cannot be decrypted, but everything else can be read.
    isReady: (signal) => request('/readyz?exclude=informer-sync', signal).then(({ status }) => status === 200, notYet),
    [Symbol.dispose]: () => {
      agent.destroy();
      listener.close();
    },
  };
}

/** A server that is starting drops connections. Waiting does not repair its certificate, which is invalid if the machine's clock is wrong. */
function notYet(error: KeelsonError): false {
  if ((error.details.cause as NodeJS.ErrnoException).code?.includes('CERT')) throw error;
  return false;
}

function kubeconfigOf(server: string, ca: string, token: string): string {
  const name = 'backup';
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server, 'certificate-authority-data': Buffer.from(ca).toString('base64') } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  });
}
