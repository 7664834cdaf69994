import type { HostId } from '../model/ids.ts';
import { type CallDeadline, type CallLimits, startCallDeadline } from '../net/deadline.ts';
import { telling } from '../net/tls.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { accepts } from './accepts.ts';
import { retryAfter } from './answers.ts';
import type { Dial } from './connection.ts';
import { openTls } from './connection.ts';
import {
  answerFault,
  closedFault,
  isTlsRefusal,
  lostFault,
  timeoutFault,
  unauthorizedFault,
  wayFault,
} from './faults.ts';
import type { Answer, Ask } from './link.ts';
import { createLinks, type HeldLink, type LinksOptions } from './links.ts';

export interface Request extends Ask {
  /** Whether the request is idempotent. If so, it is sent again when a reused connection turns out to be closed. */
  repeatable: boolean;
}

export interface Asking {
  /**
   * Returns the server's answer with any status except 401. Repeats a read that is answered with `Retry-After`. Rejects
   * with the errors that are listed at `KubeApi`.
   */
  readonly ask: (call: KubeCall, request: Request) => Promise<Answer>;
  /** Returns the certificate that the server uses in a handshake, as PEM. */
  readonly look: (call: KubeCall) => Promise<string>;
  readonly accepts: KubeApi['accepts'];
  readonly renew: () => void;
  readonly close: () => void;
}

/** The total time that one read waits for a busy server. It is short, because another API server may answer at once. */
const RETRY_SECONDS = 10;
/** A server with `--goaway-chance` may turn one request away on several connections. */
const MOST_TRIES = 5;

export function createAsking(options: LinksOptions & CallLimits, userAgent: () => string): Asking {
  const links = createLinks(options);
  const closing = new AbortController();

  async function exchange({ on }: KubeCall, request: Request, { signal, reached }: CallDeadline): Promise<Answer> {
    for (let tries = 1; ; tries += 1) {
      const link = await links.acquire(on, signal, reached);
      const exchanged = await send(
        link,
        { ...request, headers: { ...request.headers, 'user-agent': userAgent() } },
        signal,
      );
      if (exchanged.is === 'answer') {
        if (exchanged.answer.status !== 401) {
          link.release();
          return exchanged.answer;
        }
        link.close();
        throw unauthorizedFault(on, options.credentials === 'none');
      }
      link.close();
      if (exchanged.is === 'too-large') throw answerFault(on, `has more than ${request.maxBytes} bytes`);
      const mayRepeat = exchanged.isUnprocessed === true || (link.isUsed && request.repeatable);
      if (!mayRepeat || tries === MOST_TRIES || isTlsRefusal(exchanged.error)) throw lostFault(on, exchanged.error);
    }
  }

  async function within<T>(call: KubeCall, work: (deadline: CallDeadline) => Promise<T>): Promise<T> {
    if (closing.signal.aborted) throw new Error('the Kubernetes client is closed');
    call.signal.throwIfAborted();
    const deadline = startCallDeadline(options, AbortSignal.any([call.signal, closing.signal]));
    try {
      return await work(deadline);
    } catch (error) {
      if (call.signal.aborted) throw call.signal.reason;
      if (deadline.isOver() && !deadline.isReached()) throw wayFault(call.on, options.wayMs);
      if (deadline.isOver()) throw timeoutFault(call.on, options.timeoutMs);
      if (closing.signal.aborted) throw closedFault(call.on);
      throw error;
    } finally {
      deadline.end();
    }
  }

  async function ask(call: KubeCall, request: Request): Promise<Answer> {
    for (let waited = 0; ;) {
      const answer = await within(call, (deadline) => exchange(call, request, deadline));
      const seconds = request.method === 'GET' ? secondsUntilRetry(answer) : null;
      if (seconds === null || waited + seconds > RETRY_SECONDS) return answer;
      waited += seconds;
      try {
        await options.clock.sleep(seconds * 1000, AbortSignal.any([call.signal, closing.signal]));
      } catch {
        call.signal.throwIfAborted();
        throw closedFault(call.on);
      }
    }
  }

  return {
    ask,
    look: (call) =>
      within(call, ({ signal, reached }) => lookAtCertificate(call.on, telling(options.dial, reached), signal)),
    accepts: (call, visitor) =>
      within(call, ({ signal, reached }) => {
        const toPort: Dial = (host, asked) => options.dial(host, asked, visitor.kubeletPort);
        return accepts(telling(toPort, reached), { on: call.on, signal }, visitor);
      }),
    renew: links.renew,
    close: () => {
      closing.abort(new Error('the Kubernetes client was closed'));
      links.close();
    },
  };
}

/** Returns the seconds to wait before a retry; null when the server has not asked for one. Like client-go, retries only after 429 and 5xx. */
function secondsUntilRetry(answer: Answer): number | null {
  const { retryAfterSeconds } = retryAfter(answer);
  if (retryAfterSeconds === undefined || (answer.status !== 429 && answer.status < 500)) return null;
  return Math.max(1, retryAfterSeconds);
}

async function send(link: HeldLink, request: Request, signal: AbortSignal) {
  try {
    return await link.send(request, signal);
  } catch (error) {
    // The call was aborted before its answer came. The next call must not use this connection, because it may be dead, or the old answer could still arrive on it.
    link.close();
    throw error;
  }
}

/**
 * Returns the leaf certificate that an API server uses, as PEM, even when it has expired or comes from another CA. Opens a new connection, because a server
 * uses a new certificate file only for new connections.
 */
async function lookAtCertificate(host: HostId, dial: Dial, signal: AbortSignal): Promise<string> {
  const socket = await openTls(host, dial, null, signal);
  const leaf = socket.getPeerX509Certificate();
  socket.destroy();
  if (leaf === undefined) throw answerFault(host, 'shows no certificate');
  return leaf.toString();
}
