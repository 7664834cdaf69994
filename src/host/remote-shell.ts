import type { Readable, Writable } from 'node:stream';
import { orAborted } from '../model/abort.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import type { HostId } from '../model/ids.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import { plainText } from '../model/text.ts';
import type { CommandResult } from '../ports/host.ts';
import { createSplitter, type MarkedLine } from './output-splitter.ts';
import { encodeRequests } from './shell-loop.ts';

/** The machine gets a timeout in tenths of a second, and reports its uptime in hundredths. */
const ROUNDING_MS = 60;

/** Input of known length that is read from a stream instead of memory. */
export interface StreamedInput {
  bytes: number;
  open: () => Readable;
}

export interface ShellRequest {
  readonly argv: readonly [string, ...string[]];
  readonly stdin?: string | Buffer | Secret | StreamedInput | undefined;
  readonly timeoutMs: number;
  readonly outputLimit: number;
}

export interface ShellTraffic {
  commands: number;
  roundTrips: number;
  bytesSent: number;
  bytesReceived: number;
}

/** The three streams of a shell that has reported that it is ready. */
export interface ShellStreams {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Closes the connection of these streams immediately. */
  readonly kill: () => void;
}

export interface RemoteShell {
  /**
   * Sends all requests at once. The machine runs them one after the other, after the requests of earlier calls. Rejects with the first failure. When the signal
   * is aborted, rejects at once, but requests that were already sent may still run.
   */
  readonly run: (requests: readonly ShellRequest[], signal: AbortSignal) => Promise<readonly CommandResult[]>;
  readonly isOpen: () => boolean;
  readonly close: () => void;
}

interface Pending {
  id: number;
  request: ShellRequest;
  stdout: string | undefined;
  stderr: string | undefined;
  exitCode: number;
  /** How long the command has run, by the machine's clock. */
  tookMs: number;
  settle: (outcome: CommandResult | KeelsonError) => void;
}

/** How much longer keelson waits for the result of a command that has timed out. On the machine, `timeout` sends SIGKILL two seconds after the time limit. */
const GRACE_MS = 10_000;
/** How many bytes the shell may print while no request is running. If it prints more, it is closed. */
const IDLE_LIMIT = 64 * 1024;

export interface ShellOptions {
  host: HostId;
  marker: string;
  traffic: ShellTraffic;
  /** Returns the error for a lost connection. */
  lost: () => KeelsonError;
  /** Replaces GRACE_MS in tests. */
  graceMs?: number;
}

/** Returns a shell that uses these streams, on which the loop of `shell-loop.ts` already runs. */
export function createRemoteShell(streams: ShellStreams, options: ShellOptions): RemoteShell {
  const { host, marker, traffic } = options;
  const grace = options.graceMs ?? GRACE_MS;
  const queue: Pending[] = [];
  let nextId = 1;
  let open = true;
  let timer: NodeJS.Timeout | undefined;
  let sending: Promise<void> = Promise.resolve();

  const limit = (): number => queue[0]?.request.outputLimit ?? IDLE_LIMIT;
  const out = createSplitter(marker, limit, (line, before) => onLine('stdout', line, before), onExcess);
  const err = createSplitter(marker, limit, (line, before) => onLine('stderr', line, before), onExcess);

  function onLine(stream: 'stdout' | 'stderr', line: MarkedLine, before: Buffer): void {
    if (line.word === 'start') {
      watch();
      return;
    }
    const pending = queue.find((p) => p.id === Number(line.word));
    if (pending === undefined) return;
    pending[stream] = before.toString('utf8');
    const [exitCode = -1, begun = 0, ended = 0] = line.value.split(',').map(Number);
    pending.exitCode = exitCode;
    pending.tookMs = (ended - begun) * 1000;
    finish();
  }

  function finish(): void {
    for (let first = queue[0]; first?.stdout !== undefined && first.stderr !== undefined; first = queue[0]) {
      queue.shift();
      first.settle(resultOf(first));
    }
    watch();
  }

  function resultOf(pending: Pending): CommandResult | KeelsonError {
    const { request, exitCode, tookMs, stdout = '', stderr = '' } = pending;
    // `timeout` exits with 124 or 137. A command may return the same codes, but usually long before its timeout.
    if ((exitCode === 124 || exitCode === 137) && tookMs >= request.timeoutMs * 0.95 - ROUNDING_MS) {
      return new KeelsonError(
        'host.timeout',
        `${nameOf(request)} on ${host} did not end within ${seconds(request.timeoutMs)}`,
        {
          host,
          output: plainText(`${stdout}\n${stderr}`),
        },
      );
    }
    return { exitCode, stdout, stderr };
  }

  // Restarts the timeout timer. Only the first request of the queue is timed, because the others have not started yet.
  function watch(): void {
    clearTimeout(timer);
    timer = undefined;
    const first = queue[0];
    if (first === undefined || !open) return;
    timer = setTimeout(() => onOverdue(first), first.request.timeoutMs + grace);
  }

  function onOverdue(pending: Pending): void {
    const { request } = pending;
    end(
      new KeelsonError(
        'host.timeout',
        `${nameOf(request)} on ${host} did not end within ${seconds(request.timeoutMs)}, and could not be stopped`,
        { host },
      ),
    );
  }

  function onExcess(): void {
    const first = queue[0];
    const what = first === undefined ? 'something' : nameOf(first.request);
    end(new KeelsonError('host.output-limit', `${what} on ${host} printed more than ${limit()} bytes`, { host }));
  }

  /**
   * Closes the shell. The running request fails with `reason`, and the queued requests fail with {@link CUT_OFF}. Without a `reason`, all requests fail with
   * the error for a lost connection.
   */
  function end(reason?: KeelsonError): void {
    if (!open) return;
    open = false;
    clearTimeout(timer);
    streams.kill();
    const [first, ...others] = queue.splice(0);
    first?.settle(reason ?? options.lost());
    for (const pending of others) pending.settle(reason === undefined ? options.lost() : cutOff(host));
  }

  streams.stdout.on('data', (chunk: Buffer) => {
    traffic.bytesReceived += chunk.length;
    out.push(chunk);
  });
  streams.stderr.on('data', (chunk: Buffer) => {
    traffic.bytesReceived += chunk.length;
    err.push(chunk);
  });
  streams.stdout.once('close', () => end());
  for (const stream of [streams.stdin, streams.stdout, streams.stderr]) stream.on('error', () => end());

  function enqueue(request: ShellRequest): Promise<CommandResult> {
    const { promise, resolve, reject } = Promise.withResolvers<CommandResult>();
    const settle = (outcome: CommandResult | KeelsonError): void => {
      if (outcome instanceof KeelsonError) reject(outcome);
      else resolve(outcome);
    };
    const pending: Pending = {
      id: nextId++,
      request,
      stdout: undefined,
      stderr: undefined,
      exitCode: -1,
      tookMs: 0,
      settle,
    };
    queue.push(pending);
    if (queue.length === 1) watch();
    return promise;
  }

  function write(bytes: Buffer): Promise<void> {
    traffic.bytesSent += bytes.length;
    return new Promise((resolve) => {
      streams.stdin.write(bytes, () => resolve());
    });
  }

  async function send(parts: readonly (Buffer | StreamedInput)[]): Promise<void> {
    for (const part of parts) {
      if (!open) return;
      if (Buffer.isBuffer(part)) await write(part);
      else await sendStream(part);
    }
  }

  // Sends exactly the announced number of bytes. If the file has become shorter or cannot be read, the shell is closed, because it would wait for the missing
  // bytes for ever.
  async function sendStream(input: StreamedInput): Promise<void> {
    let left = input.bytes;
    try {
      for await (const chunk of input.open()) {
        const bytes = (chunk as Buffer).subarray(0, left);
        left -= bytes.length;
        if (bytes.length > 0) await write(bytes);
        if (left === 0 || !open) return;
      }
    } catch (error) {
      end(
        new KeelsonError('host.unreachable', cannotRead('a file that was to be sent', error), { host, cause: error }),
      );
      return;
    }
    end(
      new KeelsonError('host.unreachable', `a local file became shorter while keelson was sending it to ${host}`, {
        host,
        action: 'Check that no other program is changing the file, then run the same command again.',
      }),
    );
  }

  async function run(requests: readonly ShellRequest[], signal: AbortSignal): Promise<readonly CommandResult[]> {
    signal.throwIfAborted();
    if (!open) throw options.lost();
    // All requests are encoded before the first one is queued. Otherwise a request that cannot be encoded would leave others waiting.
    const inputs = requests.map((request) => bytesOf(request.stdin));
    const encoded = requests.map((request, n) => ({ id: nextId + n, request, stdinBytes: sizeOf(inputs[n]) }));
    const parts = [encodeRequests(encoded), ...inputs.filter((input) => sizeOf(input) > 0)];
    traffic.roundTrips += 1;
    traffic.commands += requests.length;
    const results = requests.map((request) => enqueue(request));
    sending = sending.then(() => send(joinBuffers(parts)));
    return orAborted(Promise.all(results), signal);
  }

  return {
    run,
    isOpen: () => open,
    close: () => end(),
  };
}

/** The `cause` of a request's error when the shell was closed because of an earlier request. */
export const CUT_OFF = Symbol('cut off');

function cutOff(host: HostId): KeelsonError {
  return new KeelsonError(
    'host.unreachable',
    `keelson closed its shell on ${host}, because an earlier command in that shell did not complete`,
    {
      host,
      cause: CUT_OFF,
    },
  );
}

function sizeOf(input: Buffer | StreamedInput | undefined): number {
  return Buffer.isBuffer(input) ? input.length : (input?.bytes ?? 0);
}

function bytesOf(stdin: ShellRequest['stdin']): Buffer | StreamedInput {
  if (stdin === undefined) return Buffer.alloc(0);
  if (stdin instanceof Secret) return Buffer.from(reveal(stdin));
  return typeof stdin === 'string' ? Buffer.from(stdin) : stdin;
}

/** Joins adjacent buffers, so that they are sent in one write, and thus in one packet. */
function joinBuffers(parts: readonly (Buffer | StreamedInput)[]): (Buffer | StreamedInput)[] {
  const joined: (Buffer | StreamedInput)[] = [];
  let run: Buffer[] = [];
  for (const part of parts) {
    if (Buffer.isBuffer(part)) {
      run.push(part);
      continue;
    }
    joined.push(Buffer.concat(run), part);
    run = [];
  }
  if (run.length > 0) joined.push(Buffer.concat(run));
  return joined;
}

/** Returns the name of the command without its arguments, because an argument may be a whole script. */
function nameOf(request: ShellRequest): string {
  const name = 'builder' in request ? String(request.builder) : request.argv[0];
  return `the command ${name}`;
}

function seconds(ms: number): string {
  return `${ms / 1000} s`;
}
