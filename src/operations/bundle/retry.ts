import { setTimeout as delay } from 'node:timers/promises';
import { KeelsonError } from '../../model/errors.ts';

/** A permanent error. Retrying would not help. */
export class Refused extends Error {}

/** A fault that may be temporary. */
export class Transient extends Error {
  /** The delay that the server has requested with `Retry-After`. */
  readonly afterMs: number | undefined;

  constructor(message: string, afterMs?: number) {
    super(message);
    this.afterMs = afterMs;
  }

  /** Classifies a network error. Returns a `Transient` if a retry may help, and otherwise a `Refused`. */
  static of(error: unknown, { host }: URL): Error {
    if (error instanceof Transient || error instanceof Refused || error instanceof KeelsonError) return error;
    const code = error instanceof Error && 'code' in error ? String(error.code) : '';
    const why = `${host}: ${reasons[code] ?? (error instanceof Error && error.message !== '' ? error.message : code)}`;
    return passing.has(code) ? new Transient(why) : new Refused(why);
  }
}

const passing = new Set(['ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'EAI_AGAIN', 'ENETUNREACH', 'EHOSTUNREACH']);

const reasons: Readonly<Record<string, string>> = {
  ECONNRESET: 'the connection was cut',
  ECONNREFUSED: 'the connection is refused',
  ENOTFOUND: 'there is no such host',
  EAI_AGAIN: 'its name cannot be resolved now',
  ETIMEDOUT: 'it does not answer',
};

export interface Patience {
  /** The pause before the first retry. It doubles with each further retry. */
  readonly pauseMs: number;
  readonly attempts: number;
  /** The longest pause that a server may ask for. */
  readonly longestMs: number;
  /** Called before each repeated attempt with the reason why the last one failed. */
  readonly onAgain?: (text: string) => void;
}

export const patience: Patience = { pauseMs: 1000, attempts: 6, longestMs: 120_000 };

/**
 * Retries `attempt` after transient errors. When `attempt` calls `advanced` to report progress, the count of failures is reset. So a large file can be
 * downloaded over a connection that often breaks.
 */
export async function withRetries<T>(
  what: string,
  attempt: (advanced: () => void) => Promise<T>,
  { pauseMs, attempts, longestMs, onAgain }: Patience,
  signal: AbortSignal,
): Promise<T> {
  let failures = 0;
  const advanced = (): void => {
    failures = 0;
  };
  for (;;) {
    try {
      return await attempt(advanced);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof Transient || error instanceof Refused)) throw error;
      failures += 1;
      const pause = error instanceof Transient ? (error.afterMs ?? pauseMs * 2 ** (failures - 1)) : 0;
      if (error instanceof Refused || failures >= attempts || pause > longestMs)
        throw new KeelsonError('bundle.source', `${what} cannot be fetched: ${error.message}`, { cause: error });
      onAgain?.(`${what}: ${error.message}; trying again (${failures + 1} of ${attempts})`);
      await delay(pause, undefined, { signal });
    }
  }
}
