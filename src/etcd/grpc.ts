import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from 'node:http2';
import type { Duplex } from 'node:stream';
import {
  create,
  type DescMessage,
  type DescMethodServerStreaming,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';

/** The result of a call. If the caller's signal is aborted, `unary` rejects instead. */
export type GrpcResult<T> =
  | { is: 'answer'; message: T }
  /** The server has answered with a status other than OK. */
  | { is: 'refusal'; code: number; text: string }
  /** The connection ended without an answer. When `sent` is false, the server has never received the call. */
  | { is: 'lost'; sent: boolean }
  | { is: 'unreadable'; why: string };

export interface CallOptions {
  signal: AbortSignal;
  /** The time after which the server stops working on the call. */
  timeoutMs: number;
  metadata: Readonly<Record<string, string>>;
}

export type Unary = <I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  message: MessageInitShape<I>,
  options: CallOptions,
) => Promise<GrpcResult<MessageShape<O>>>;

/**
 * Calls a method that answers with several messages. The iteration ends with the stream, and throws {@link GrpcBroken} unless the server has reported success.
 * The server sends no more data while the caller does not read.
 */
export type ServerStream = <I extends DescMessage, O extends DescMessage>(
  method: DescMethodServerStreaming<I, O>,
  message: MessageInitShape<I>,
  signal: AbortSignal,
) => AsyncGenerator<MessageShape<O>>;

/** The error for a stream that ended before it was complete. `refusal` is the server’s own reason. */
export class GrpcBroken extends Error {
  readonly refusal: { code: number; text: string } | null;

  constructor(refusal: GrpcBroken['refusal']) {
    super(refusal?.text ?? 'the connection ended');
    this.refusal = refusal;
  }
}

export interface GrpcSession {
  /** Calls a method that answers with one message. If the signal is aborted, rejects with the signal's reason. */
  readonly unary: Unary;
  readonly stream: ServerStream;
  readonly close: () => void;
}

/** The maximum size of an answer. Most answers have a few kilobytes, and by default a value in etcd has at most 1.5 MiB. */
const READ_LIMIT = 8 * 1024 * 1024;
/**
 * The HTTP/2 flow-control window: how many bytes a server may send before keelson acknowledges them. With the default of 64 KiB, a snapshot would spend most of
 * its time waiting for the network.
 */
const WINDOW = 4 * 1024 * 1024;
const IDLE_MS = 60_000;
const PREFIX_LENGTH = 5;

/**
 * Makes gRPC calls over one connection, without compression (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
 *
 * Existing gRPC libraries are not used, because they read an answer by iterating its stream. With Node 24.20 and later, that loses an answer that has arrived
 * completely before the iteration starts (nodejs/node#65677). This code adds its listeners before it sends the request.
 */
export function grpcSession(socket: Duplex, authority: string): GrpcSession {
  // The scheme in this URL has no effect: the given socket is used as it is, with or without TLS.
  const session = connect(`https://${authority}`, {
    createConnection: () => socket,
    settings: { enablePush: false, initialWindowSize: WINDOW },
  });
  session.once('connect', () => session.setLocalWindowSize(WINDOW));
  // Session errors are ignored: the socket's own error is more precise, and each call detects a closed session by itself.
  session.on('error', () => undefined);
  session.setTimeout(IDLE_MS, () => session.close());
  return {
    unary: async (method, message, options) => {
      const body = frame(toBinary(method.input, create(method.input, message)));
      const result = await exchange(session, `/${method.parent.typeName}/${method.name}`, body, options);
      return result.is === 'answer' ? decode(method.output, result.message) : result;
    },
    stream: async function* (method, message, signal) {
      const body = frame(toBinary(method.input, create(method.input, message)));
      const path = `/${method.parent.typeName}/${method.name}`;
      for await (const bytes of messages(session, path, body, signal)) yield fromBinary(method.output, bytes);
    },
    close: () => session.destroy(),
  };
}

function exchange(
  session: ClientHttp2Session,
  path: string,
  body: Uint8Array,
  { signal, timeoutMs, metadata }: CallOptions,
): Promise<GrpcResult<Uint8Array>> {
  signal.throwIfAborted();
  if (session.closed || session.destroyed) return Promise.resolve({ is: 'lost', sent: false });
  const { promise, resolve, reject } = Promise.withResolvers<GrpcResult<Uint8Array>>();
  const stream = session.request({
    ...metadata,
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    'grpc-timeout': `${Math.max(1, Math.floor(timeoutMs))}m`,
  });
  const chunks: Buffer[] = [];
  let length = 0;
  let headers: IncomingHttpHeaders = {};
  let trailers: IncomingHttpHeaders = {};
  const onAbort = (): void => {
    reject(signal.reason);
    stream.close(constants.NGHTTP2_CANCEL);
  };
  signal.addEventListener('abort', onAbort, { once: true });
  stream.on('response', (received) => {
    headers = received;
  });
  stream.on('trailers', (received) => {
    trailers = received;
  });
  stream.on('data', (chunk: Buffer) => {
    length += chunk.length;
    if (length <= READ_LIMIT) chunks.push(chunk);
    else stream.close(constants.NGHTTP2_CANCEL);
  });
  stream.on('error', () => undefined);
  stream.on('close', () => {
    signal.removeEventListener('abort', onAbort);
    if (length > READ_LIMIT) resolve({ is: 'unreadable', why: `it is longer than ${READ_LIMIT} bytes` });
    const unsent = stream.id === undefined || stream.rstCode === constants.NGHTTP2_REFUSED_STREAM;
    resolve(judge({ ...headers, ...trailers }, Buffer.concat(chunks), !unsent));
  });
  // Sends the whole request and ends it in one call. If the request were still incomplete when the server answered, the server would reset the stream after its
  // answer.
  stream.end(body);
  return promise;
}

async function* messages(
  session: ClientHttp2Session,
  path: string,
  body: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  signal.throwIfAborted();
  if (session.closed || session.destroyed) throw new GrpcBroken(null);
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  const queue: Buffer[] = [];
  let queued = 0;
  let isOver = false;
  let status: IncomingHttpHeaders = {};
  let wake = (): void => undefined;
  const take = (headers: IncomingHttpHeaders): void => {
    status = { ...status, ...headers };
  };
  const onAbort = (): void => stream.close(constants.NGHTTP2_CANCEL);
  signal.addEventListener('abort', onAbort, { once: true });
  stream.on('response', take);
  stream.on('trailers', take);
  stream.on('data', (chunk: Buffer) => {
    queue.push(chunk);
    queued += chunk.length;
    if (queued > WINDOW) stream.pause();
    wake();
  });
  stream.on('error', () => undefined);
  stream.on('close', () => {
    isOver = true;
    wake();
  });
  stream.end(body);
  try {
    let rest: Buffer[] = [];
    let length = 0;
    let wanted = PREFIX_LENGTH;
    while (!isOver || queue.length > 0) {
      const chunk = queue.shift();
      if (chunk === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
          if (isOver || queue.length > 0) resolve();
        });
        continue;
      }
      queued -= chunk.length;
      if (stream.isPaused() && queued < WINDOW / 2) stream.resume();
      rest.push(chunk);
      length += chunk.length;
      // A message with etcd's data arrives in several chunks. They are joined only once, when the message is complete.
      if (length < wanted) continue;
      let bytes = Buffer.concat(rest, length);
      for (wanted = endOf(bytes); wanted <= bytes.length; wanted = endOf(bytes)) {
        yield bytes.subarray(PREFIX_LENGTH, wanted);
        bytes = bytes.subarray(wanted);
      }
      rest = [bytes];
      length = bytes.length;
    }
    signal.throwIfAborted();
    if (status['grpc-status'] === '0' && length === 0) return;
    const code = Number(status['grpc-status'] ?? 0);
    throw new GrpcBroken(code === 0 ? null : { code, text: percentDecode(status['grpc-message']) });
  } finally {
    signal.removeEventListener('abort', onAbort);
    if (!isOver) stream.close(constants.NGHTTP2_CANCEL);
  }
}

/** Returns the offset at which the first message ends. If the message's length prefix is still incomplete, returns the size of a prefix. */
function endOf(bytes: Buffer): number {
  return bytes.length < PREFIX_LENGTH ? PREFIX_LENGTH : PREFIX_LENGTH + bytes.readUInt32BE(1);
}

/** Interprets a gRPC response. `headers` must include the trailers, because the status is in the trailers unless the call failed at once. */
function judge(headers: IncomingHttpHeaders, body: Buffer, sent: boolean): GrpcResult<Uint8Array> {
  const status = headers['grpc-status'];
  if (typeof status !== 'string') {
    const http = Number(headers[':status'] ?? 200);
    return http === 200
      ? { is: 'lost', sent }
      : { is: 'unreadable', why: `HTTP status ${http} instead of a gRPC answer` };
  }
  if (status !== '0') return { is: 'refusal', code: Number(status), text: percentDecode(headers['grpc-message']) };
  const isWhole = body.length >= PREFIX_LENGTH && body.readUInt32BE(1) === body.length - PREFIX_LENGTH;
  if (!isWhole || body[0] !== 0) return { is: 'unreadable', why: 'it is not one uncompressed message' };
  return { is: 'answer', message: body.subarray(PREFIX_LENGTH) };
}

function decode<O extends DescMessage>(schema: O, bytes: Uint8Array): GrpcResult<MessageShape<O>> {
  try {
    return { is: 'answer', message: fromBinary(schema, bytes) };
  } catch (error) {
    return { is: 'unreadable', why: String(error) };
  }
}

function frame(message: Uint8Array): Uint8Array {
  const framed = Buffer.alloc(PREFIX_LENGTH + message.length);
  framed.writeUInt32BE(message.length, 1);
  framed.set(message, PREFIX_LENGTH);
  return framed;
}

function percentDecode(text: unknown): string {
  if (typeof text !== 'string') return '';
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
