import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { errorText } from '../net/error-text.ts';

function serverOn(host: HostId): string {
  return `the API server on ${host}`;
}

function unreachable(host: HostId, why: string, cause?: unknown): KeelsonError {
  // If the cause is an SSH error, its advice is kept, because it is more specific: an unknown host key needs different advice from a network failure.
  const action = cause instanceof KeelsonError ? { action: cause.action } : {};
  return new KeelsonError('kube.unreachable', `${serverOn(host)} cannot be reached: ${why}`, {
    host,
    cause,
    ...action,
  });
}

function notListening(host: HostId, cause: unknown): KeelsonError {
  return new KeelsonError('kube.not-listening', `nothing accepts connections on the API server's port of ${host}`, {
    host,
    cause,
  });
}

const nobodyThere = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE']);
const noRoute = new Set([
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EHOSTDOWN',
  'ENETDOWN',
  'ETIMEDOUT',
  'ECONNABORTED',
  'EACCES',
]);

/** Returns the error for a stream to the API server's port that cannot be opened. */
export function dialFault(host: HostId, error: unknown): KeelsonError {
  if (errorCode(error) === 'ECONNREFUSED') return notListening(host, error);
  return unreachable(host, errorText(error), error);
}

/**
 * Returns the error for a failed TLS handshake. The cause may be that nothing listens at the remote port: an SSH forward opens even in that case, and closes at
 * once during the handshake.
 */
export function handshakeFault(host: HostId, error: unknown): KeelsonError {
  const code = errorCode(error);
  if (nobodyThere.has(code)) return notListening(host, error);
  if (noRoute.has(code)) return unreachable(host, errorText(error), error);
  return tlsFault(host, error);
}

function tlsFault(host: HostId, error: unknown): KeelsonError {
  return new KeelsonError('kube.tls', `no trusted connection to ${serverOn(host)}: ${errorText(error)}`, {
    host,
    cause: error,
  });
}

/**
 * Whether the error comes from TLS itself. Such an error can also occur during a request: with TLS 1.3, a server refuses keelson's certificate only after the
 * client has finished the handshake. The refusal then arrives in place of the HTTP response.
 */
export function isTlsRefusal(error: unknown): boolean {
  return /^(ERR_SSL_|EPROTO$)/.test(errorCode(error));
}

/** Returns the error for a connection that ends before the whole answer has arrived. */
export function lostFault(host: HostId, error: unknown): KeelsonError {
  if (isTlsRefusal(error)) return tlsFault(host, error);
  return unreachable(host, 'the connection ended before the answer had come', error);
}

export function closedFault(host: HostId): KeelsonError {
  return unreachable(host, 'the client was closed');
}

/**
 * Returns the error when no connection could be opened in time. No request was sent, so the fault may lie in the path to the API server rather than in the
 * server itself.
 */
export function wayFault(host: HostId, wayMs: number): KeelsonError {
  return unreachable(host, `no connection was established within ${wayMs} ms`);
}

export function timeoutFault(host: HostId, timeoutMs: number): KeelsonError {
  return new KeelsonError('kube.timeout', `no answer from ${serverOn(host)} within ${timeoutMs} ms`, { host });
}

/** Returns the error for a 401. `isLoginOfOthers` is true if the request used kubectl's credentials instead of keelson's own certificate. */
export function unauthorizedFault(host: HostId, isLoginOfOthers: boolean): KeelsonError {
  if (isLoginOfOthers)
    return new KeelsonError(
      'kube.unauthorized',
      'the API server does not accept the login of your kubeconfig: the login has expired, or the cluster does not know it',
      { action: 'Log in to the cluster again until kubectl get pods works, then run the same command again.' },
    );
  return new KeelsonError('kube.unauthorized', `${serverOn(host)} does not accept keelson's client certificate`, {
    host,
  });
}

/** Returns the error for an unusable answer. `why` must never quote the answer, which may contain a secret. */
export function answerFault(host: HostId, why: string): KeelsonError {
  return new KeelsonError('kube.answer', `the answer of ${serverOn(host)} ${why}`, { host });
}

function errorCode(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
