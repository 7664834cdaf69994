import { KeelsonError } from '../model/errors.ts';
import type { HostId, RunId } from '../model/ids.ts';
import type { LockHolder, LockHost, LockState } from '../ports/host.ts';
import { askAllHosts, describeHolder, highestFence, inNameOrder, majorityHosts } from './lock.ts';

export type StolenHost =
  | { host: HostId; is: 'raised'; fence: number }
  | { host: HostId; is: 'unreachable'; because: string }
  /** Another run holds the lock on this host, so that lock was not released. */
  | { host: HostId; is: 'held-by-another'; holder: LockHolder };

export interface StealReport {
  /** The run whose lock was released. */
  from: LockHolder;
  /** The result for each host, sorted by name. */
  hosts: readonly StolenHost[];
  /** Whether every machine was reached, not counting excluded machines and workers. */
  complete: boolean;
}

/**
 * Implements `keelson unlock ID`. Raises the fencing number on all hosts, so that the holder can no longer write, and stops the holder's commands. Rejects
 * without changing anything when that run has locked no host (`lock.unknown-id`), or when a host that is not in `except` is unreachable
 * (`lock.host-unreachable`).
 *
 * Workers, which do not count for the lock, may be unreachable. That is common in a large cluster. It is also safe, because each run sets its fencing number on
 * a host before it writes to that host.
 */
export async function stealLock(
  hosts: readonly LockHost[],
  lockId: RunId,
  options: { except: readonly HostId[] },
  signal: AbortSignal,
): Promise<StealReport> {
  const ordered = inNameOrder(hosts);
  const seen = await askAllHosts(ordered, (host) => host.state(signal));
  signal.throwIfAborted();
  const counting = majorityHosts(ordered).map(({ id }) => id);
  const mayBeUnreachable = (host: HostId): boolean => options.except.includes(host) || !counting.includes(host);
  const missing = seen.unreachable.filter((u) => !mayBeUnreachable(u.host));
  if (missing.length > 0) throw unreachableHosts(missing.map((u) => u.host));

  const from = holderWith(lockId, seen.results);
  const others = new Map<HostId, LockHolder>();
  for (const [host, { holder }] of seen.results) {
    if (holder !== null && holder.run !== lockId) others.set(host, holder);
  }
  // If another run also holds locks, that run may be active, so only the locks of the run `lockId` are removed. The new fencing number must exceed
  // `from.fence`, the fencing number of the run `lockId`. `top` is the highest fencing number on any host. If `top` already exceeds `from.fence`, it is not
  // raised, because `top + 1` would shut out the other run too.
  const top = highestFence(seen.results);
  const fence = others.size > 0 && from.fence < top ? top : top + 1;
  const targets = ordered.filter((host) => {
    const state = seen.results.get(host.id);
    return state !== undefined && (others.size === 0 || state.holder?.run === lockId);
  });
  // Since the locks were read above, their holder (`lockId`) may have finished, and another run may have taken a lock. In that case `raise` changes neither
  // that lock nor the host's fencing number.
  const raised = await askAllHosts(targets, (host) => {
    const { fence: number } = seen.results.get(host.id) ?? from;
    return host.raise(fence, { run: lockId, seen: number }, signal);
  });
  signal.throwIfAborted();
  for (const [host, answer] of raised.results)
    if (answer !== 'raised' && answer.holder !== null) others.set(host, answer.holder);

  const unreachable = new Map([...seen.unreachable, ...raised.unreachable].map((u) => [u.host, u.because]));
  const report: StolenHost[] = [];
  for (const { id } of ordered) {
    const because = unreachable.get(id);
    const holder = others.get(id);
    const answer = raised.results.get(id);
    if (because !== undefined) report.push({ host: id, is: 'unreachable', because });
    else if (holder !== undefined) report.push({ host: id, is: 'held-by-another', holder });
    else if (answer !== undefined)
      report.push({ host: id, is: 'raised', fence: answer === 'raised' ? fence : answer.fence });
  }
  const complete = report.every((r) => r.is !== 'unreachable' || mayBeUnreachable(r.host));
  return { from, hosts: report, complete };
}

function holderWith(lockId: RunId, states: ReadonlyMap<HostId, LockState>): LockHolder {
  const holders = [...states.values()].flatMap((s) => (s.holder === null ? [] : [s.holder]));
  const own = holders.filter((h) => h.run === lockId).sort((a, b) => b.fence - a.fence)[0];
  if (own !== undefined) return own;
  const [other] = holders;
  if (other === undefined)
    throw new KeelsonError('lock.unknown-id', 'nobody holds the lock', { action: 'There is nothing to release.' });
  throw new KeelsonError(
    'lock.unknown-id',
    `${lockId} is not the ID of the run that holds the lock: ${describeHolder(other)}`,
  );
}

function unreachableHosts(hosts: readonly HostId[]): KeelsonError {
  const flags = hosts.map((h) => `--except ${h}`).join(' ');
  return new KeelsonError(
    'lock.host-unreachable',
    `these machines cannot be reached, so the run that holds the lock could still write there: ${hosts.join(', ')}`,
    {
      action: `Bring these machines back. Or add ${flags}: the next run then first blocks the old run from writing to these machines.`,
    },
  );
}
