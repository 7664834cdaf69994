import { errorText } from '../net/error-text.ts';
import type { EtcdFailure } from '../ports/etcd-admin.ts';

export interface Failed {
  is: 'failed';
  reason: EtcdFailure;
  message: string;
}

export function failed(reason: EtcdFailure, message: string): Failed {
  return { is: 'failed', reason, message };
}

/** https://grpc.github.io/grpc/core/md_doc_statuscodes.html */
const grpcCode = {
  invalidArgument: 3,
  deadlineExceeded: 4,
  permissionDenied: 7,
  failedPrecondition: 9,
  unavailable: 14,
  unauthenticated: 16,
};

interface KnownRefusal {
  code: number;
  /** The beginning of etcd's error message. Absent when the gRPC code alone identifies the error. */
  text?: string;
  reason: EtcdFailure;
}

// etcd uses the same code for different errors, so the text must be compared too. The texts are part of etcd's client API (rpctypes/error.go: etcd's own Go
// client converts them back to errors) and have been the same since 3.4.
const knownRefusals: readonly KnownRefusal[] = [
  { code: grpcCode.unavailable, text: 'etcdserver: no leader', reason: 'no-leader' },
  { code: grpcCode.unavailable, text: 'etcdserver: leader changed', reason: 'no-leader' },
  { code: grpcCode.unavailable, text: 'etcdserver: request timed out', reason: 'timeout' },
  { code: grpcCode.deadlineExceeded, reason: 'timeout' },
  { code: grpcCode.unavailable, text: 'etcdserver: unhealthy cluster', reason: 'unhealthy-cluster' },
  {
    code: grpcCode.failedPrecondition,
    text: 'etcdserver: re-configuration failed due to not enough started members',
    reason: 'unhealthy-cluster',
  },
  // This does not count as `refused`, which guarantees that nothing was written. A member that is stopping may already have forwarded the write.
  { code: grpcCode.unavailable, text: 'etcdserver: server stopped', reason: 'unreachable' },
  { code: grpcCode.permissionDenied, reason: 'permission' },
  { code: grpcCode.unauthenticated, reason: 'permission' },
  { code: grpcCode.invalidArgument, text: 'etcdserver: user name is empty', reason: 'permission' },
  { code: grpcCode.invalidArgument, text: 'etcdserver: authentication failed', reason: 'permission' },
  { code: grpcCode.failedPrecondition, text: 'etcdserver: user name not found', reason: 'permission' },
];

/** Returns the failure for a call that the member itself refuses. */
export function refusalFailure(code: number, text: string): Failed {
  const known = knownRefusals.find((r) => r.code === code && text.startsWith(r.text ?? ''));
  return failed(known?.reason ?? 'other', text || `the member refuses with gRPC status ${code}`);
}

const nobodyThere = new Set(['ECONNRESET', 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE']);
const noRoute = new Set([
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EHOSTDOWN',
  'ENETDOWN',
  'ETIMEDOUT',
  'ECONNABORTED',
  'EACCES',
]);

function nothingListens(place: string): string {
  return `nothing listens at ${place}`;
}

function endsAtOnce(place: string): string {
  return `${place} closes connections without an answer`;
}

/** Returns the failure when no stream to the port could be opened. */
export function dialFailure(place: string, error: unknown): Failed {
  const code = errorCode(error);
  if (code === 'ECONNREFUSED') return failed('refused', nothingListens(place));
  // While a member is stopping, the kernel still accepts connections to it, and then resets them.
  if (nobodyThere.has(code)) return failed('refused', endsAtOnce(place));
  return failed('unreachable', `${place} cannot be reached: ${errorText(error)}`);
}

/**
 * Returns the failure for an unsuccessful TLS handshake. An SSH forward opens even when nothing listens at the remote port, and then closes at once. That case
 * is also reported as `refused`.
 */
export function handshakeFailure(place: string, error: unknown): Failed {
  const code = errorCode(error);
  if (code === 'ECONNREFUSED') return failed('refused', nothingListens(place));
  if (nobodyThere.has(code)) return failed('refused', endsAtOnce(place));
  if (noRoute.has(code)) return failed('unreachable', `${place} cannot be reached: ${errorText(error)}`);
  return failed('tls', `no trusted connection to ${place}: ${errorText(error)}`);
}

/**
 * Returns the failure for a connection that closed before the answer arrived. `errors` are the errors that the connection has reported. A refused client
 * certificate also shows up here: with TLS 1.3 the client finishes its handshake before the member checks the certificate.
 */
export function lostFailure(place: string, errors: readonly Error[]): Failed {
  const refusal = errors.find((e) => /^(ERR_SSL_|EPROTO$)/.test(errorCode(e)));
  if (refusal !== undefined) return failed('tls', `${place} ended the connection: ${errorText(refusal)}`);
  return failed('unreachable', `the connection to ${place} ended before the answer came`);
}

export function unreadableFailure(place: string, why: string): Failed {
  return failed('other', `the answer of ${place} cannot be read: ${why}`);
}

function errorCode(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
