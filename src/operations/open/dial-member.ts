import type { Duplex } from 'node:stream';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { EtcdEndpoint } from '../../ports/etcd-admin.ts';

type DialFrom = (address: string, port: number, signal: AbortSignal) => Promise<Duplex>;

/** The maximum number of other machines through which keelson tries to reach a member. If eight SSH logins fail, more would not help. */
const MOST_WAYS = 8;
/** How long to wait for the SSH login to the member's own machine. After this time keelson also tries to connect through other machines. */
const PATIENCE_MS = 2_500;

/**
 * Returns a function that connects to an etcd member through SSH to the member's machine. If that login fails, it connects through another machine, so that an
 * SSH problem does not make the member look unhealthy. This is safe, because TLS verifies the member's identity.
 */
export function dialMember(
  hosts: readonly HostId[],
  machine: (id: HostId) => { readonly dial: DialFrom },
  patienceMs = PATIENCE_MS,
): (endpoint: EtcdEndpoint, signal: AbortSignal) => Promise<Duplex> {
  return async ({ host, address, port }, signal) => {
    // 127.0.0.1 works only on the member's own machine, so no other machine is tried.
    if (address === '127.0.0.1') return machine(host).dial(address, port, signal);
    const won = new AbortController();
    let taken = false;
    const limit = AbortSignal.any([signal, won.signal]);
    const through = async (id: HostId): Promise<Duplex> => {
      const stream = await machine(id).dial(address, port, limit);
      if (!taken) {
        taken = true;
        return stream;
      }
      stream.on('error', () => undefined).destroy();
      throw new Error('another way was faster');
    };
    const own = through(host);
    const others = (): Promise<Duplex> =>
      Promise.any(
        hosts
          .filter((id) => id !== host)
          .slice(0, MOST_WAYS)
          .map(through),
      );
    try {
      return await firstOf(own, others, patienceMs, limit);
    } finally {
      won.abort(new Error('another way was faster'));
    }
  };
}

/**
 * Returns the first successful result of `own` and `others`. `own` is the attempt through the etcd member's own machine. `others` tries other machines, and
 * starts only if `own` takes longer than `patienceMs` or cannot reach its machine. If both fail, the error of `own` is thrown.
 */
async function firstOf<T>(
  own: Promise<T>,
  others: () => Promise<T>,
  patienceMs: number,
  limit: AbortSignal,
): Promise<T> {
  const failure = await Promise.race([own.then(() => null, asFailure), late(patienceMs, limit)]);
  if (failure === null || (failure !== 'late' && !ofMachine(failure.error))) return own;
  // The slower attempt may fail after the result is known. Without this handler Node would report an unhandled rejection.
  own.catch(() => undefined);
  try {
    return await Promise.any([own, others()]);
  } catch {
    return own;
  }
}

function asFailure(error: unknown): { error: unknown } {
  return { error };
}

function ofMachine(error: unknown): boolean {
  return error instanceof KeelsonError && error.code.startsWith('host.');
}

function late(ms: number, limit: AbortSignal): Promise<'late'> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve('late'), ms);
    limit.addEventListener('abort', () => clearTimeout(timer), { once: true });
  });
}
