import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { quorumOf } from '../model/quorum.ts';
import { type LockHolder, type LockHost, MARK_HOLDS_MS } from '../ports/host.ts';
import { lockLost, majorityHosts } from './lock.ts';
import type { EngineDeps } from './types.ts';

type Deps = Pick<EngineDeps, 'locks' | 'holder' | 'clock' | 'limits'>;

const LEAST_TRIES = 5;

/**
 * Returns a function that checks whether this run still holds the lock. The function asks the machines, except workers (see `majorityHosts`):
 * - It resolves when a majority confirms the lock.
 * - It rejects with `lock.lost` when a majority is no longer possible.
 * - If too few machines answer to decide, it rejects with the error of a machine that did not answer. If possible, the error comes from a machine in `fenced`,
 *   because the run has reached those machines before.
 * A machine refuses the writes of a run that has lost its lock. etcd, the API servers and the vault have no such protection, so a run calls the function right
 * before each write to them. Calls that arrive during a check share the next check.
 */
export function lockKept(deps: Deps, fenced: ReadonlySet<HostId>, signal: AbortSignal): () => Promise<void> {
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<void> | null = null;
  const counting = { ...deps, locks: majorityHosts(deps.locks) };

  async function askAfter(before: Promise<unknown>): Promise<void> {
    await before.catch(() => undefined);
    next = null;
    const asked = askInTime(counting, fenced, signal);
    running = asked;
    return asked;
  }

  return () => {
    next ??= askAfter(running);
    return next;
  };
}

/**
 * Checks the lock on a majority of the machines. Repeats the check when the answers took so long that they may be outdated. That happens when this computer
 * was asleep, or the machines are slow, for example because of the run's own file transfers. Gives up after `hostReturnMs`, the time that a run waits for an
 * unreachable machine.
 */
async function askInTime(
  { locks, holder, clock, limits }: Deps,
  fenced: ReadonlySet<HostId>,
  signal: AbortSignal,
): Promise<void> {
  const end = clock.monotonicMs() + limits.hostReturnMs;
  for (let tries = 1; tries <= LEAST_TRIES || (clock.monotonicMs() < end && !signal.aborted); tries += 1) {
    const [began, at] = [clock.monotonicMs(), clock.now().getTime()];
    await askMajority(locks, holder, fenced);
    // Both clocks are needed: the monotonic clock stands still while the computer sleeps, and the wall clock may be set back.
    const tookMs = Math.max(clock.monotonicMs() - began, clock.now().getTime() - at);
    if (tookMs < MARK_HOLDS_MS) return;
  }
  throw new KeelsonError(
    'host.timeout',
    `keelson cannot confirm that this run still holds the cluster’s lock: the machines repeatedly took more than ${MARK_HOLDS_MS / 1000} s to answer`,
    {
      action:
        'Check the load of the machines and of the network, or raise spec.timeouts.hostReturn so that keelson keeps trying for longer. Then run keelson again.',
    },
  );
}

/** Queries the lock on all machines. Resolves or rejects as soon as there are enough answers for a decision, without waiting for the remaining machines. */
function askMajority(hosts: readonly LockHost[], holder: LockHolder, fenced: ReadonlySet<HostId>): Promise<void> {
  const need = quorumOf(hosts.length);
  const silent: { host: HostId; error: unknown }[] = [];
  let ours = 0;
  let others = 0;
  let lost = false;
  return new Promise((resolve, reject) => {
    async function ask(host: LockHost): Promise<void> {
      try {
        const { fence, run } = await host.mark(new AbortController().signal);
        if (fence === holder.fence && run === holder.run) ours += 1;
        else others += 1;
      } catch (error) {
        silent.push({ host: host.id, error });
      }
      // Earlier answers have already shown that this run no longer holds the lock on a majority of the machines. Later answers cannot change that.
      if (lost) return;
      lost = hosts.length - others < need;
      if (lost) reject(lockLost(host.id, await holderOn(host)));
      else if (ours >= need) resolve();
      else if (ours + others + silent.length === hosts.length)
        reject((silent.find((s) => fenced.has(s.host)) ?? silent[0])?.error);
    }
    for (const host of hosts) void ask(host);
  });
}

async function holderOn(host: LockHost): Promise<LockHolder | null> {
  return (await host.state(new AbortController().signal).catch(() => null))?.holder ?? null;
}
