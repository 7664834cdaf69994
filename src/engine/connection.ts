import type { FactRef, View } from '../facts/types.ts';
import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import type { Machine } from '../ports/machine.ts';

/** Whether the error means that the machine did not answer. In that case it is unknown whether a write happened. Any other error means that the machine answered. */
export function isUnanswered(error: unknown): error is KeelsonError {
  return error instanceof KeelsonError && (error.code === 'host.unreachable' || error.code === 'host.timeout');
}

/** Returns the machines that may be unreachable: a fact in `refs` about the machine is unknown, or its etcd did not answer. */
export function maybeUnreachable(view: View, refs: readonly FactRef[] | 'all'): ReadonlySet<HostId> {
  const found = new Set<HostId>();
  const { hosts, etcd } = view.facts;
  if (refs === 'all') {
    for (const [id, facts] of hosts) if (Object.values(facts).some((fact) => fact.is === 'unknown')) found.add(id);
  } else {
    for (const ref of refs) {
      if (typeof ref === 'object' && hosts.get(ref.on)?.[ref.fact]?.is === 'unknown') found.add(ref.on);
    }
  }
  if ((refs === 'all' || refs.includes('etcd')) && etcd.is === 'known') {
    for (const [id, { status }] of etcd.value.endpoints) {
      if (status.is === 'failed' && status.reason === 'unreachable') found.add(id);
    }
  }
  return found;
}

/**
 * Contacts each machine in `ids`, and returns those that do not answer. An earlier failure to read a fact does not prove that a machine is unreachable: the
 * machine may have answered with output that keelson could not parse.
 */
export async function unreachableAmong(
  ids: Iterable<HostId>,
  machines: ReadonlyMap<HostId, Machine>,
  signal: AbortSignal,
): Promise<readonly HostId[]> {
  const asked = [...ids].map(async (id): Promise<HostId[]> => {
    try {
      await machines.get(id)?.lock.state(signal);
      return [];
    } catch (error) {
      signal.throwIfAborted();
      return isUnanswered(error) ? [id] : [];
    }
  });
  return (await Promise.all(asked)).flat();
}
