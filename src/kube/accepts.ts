import { reveal } from '../model/reveal.ts';
import { openTls } from '../net/tls.ts';
import type { KubeCall, KubeVisitor } from '../ports/kube-api.ts';
import { type Dial, SERVER_NAME } from './connection.ts';
import { answerFault, dialFault, handshakeFault, lostFault } from './faults.ts';
import { httpLink } from './link.ts';

const MAX_BYTES = 64 * 1024;

/**
 * Whether an API server or a kubelet accepts a client on a new connection. Both answer 401 to an unknown client, and 200 or 403 to a known one. The server is
 * not verified, because a kubelet signs its own certificate. The request contains no secret.
 */
export async function accepts(dial: Dial, { on, signal }: KubeCall, visitor: KubeVisitor): Promise<boolean> {
  const { client, kubeletPort, forUser } = visitor;
  const options = { cert: client.certificate, key: reveal(client.key), rejectUnauthorized: false };
  const way = (asked: AbortSignal) => dial(on, asked);
  const opened = await openTls(way, { ...options, servername: SERVER_NAME, ALPNProtocols: ['http/1.1'] }, signal);
  if (opened.is !== 'open') throw (opened.at === 'dial' ? dialFault : handshakeFault)(on, opened.error);
  const link = httpLink(opened.socket, SERVER_NAME);
  try {
    const headers = forUser === undefined ? {} : { 'x-remote-user': forUser };
    const path = kubeletPort === undefined ? '/api' : '/healthz';
    const exchanged = await link.send({ method: 'GET', path, headers, maxBytes: MAX_BYTES }, signal);
    if (exchanged.is === 'lost') throw lostFault(on, exchanged.error);
    const status = exchanged.is === 'answer' ? exchanged.answer.status : 0;
    if (![200, 401, 403].includes(status)) throw answerFault(on, 'does not show whether the client was authenticated');
    return status !== 401;
  } finally {
    link.close();
  }
}
