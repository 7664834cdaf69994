import type { ErrorCode } from '../model/codes.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Note } from '../model/events.ts';
import type { HostId } from '../model/ids.ts';
import { waitFor } from '../ports/wait.ts';
import { isUnanswered } from './connection.ts';
import { ensureFence } from './lock.ts';
import { machineOf, type RunContext } from './run-context.ts';

/**
 * Prepares a machine that this run has not reached yet, or that was unreachable for a while. First gives the machine this run's fencing number, so that earlier
 * runs can no longer write to it. Then waits for commands that a lost connection or an earlier run has left running. No step uses the machine in the meantime.
 */
export async function rejoin<V>(ctx: RunContext<V>, host: HostId, note: Note, signal: AbortSignal): Promise<void> {
  await ctx.gate(host).alone(async () => {
    signal.throwIfAborted();
    const { lock } = machineOf(ctx, host);
    await ensureFence(lock, ctx.deps.holder, signal);
    ctx.fenced.add(host);
    for (const unit of await lock.settleUnits(ctx.deps.limits.leftoverMs, signal)) {
      const end = unit.state === 'ended' ? `had ended with exit code ${unit.exitCode ?? '?'}` : 'was stopped';
      note(`${host}: ${unit.name} ${end}`, 'important');
    }
  });
}

export interface Absence {
  hosts: readonly HostId[];
  /** The pause before the first check: a machine that is shutting down still answers for a little while. */
  pauseMs: number;
  note: Note;
  /** Whether the step has already succeeded without the unreachable machine. If so, the wait for that machine ends. */
  needless?: () => Promise<boolean>;
}

/**
 * Waits for machines that became unreachable. Returns 'back' when all have returned, or 'needless' when the step has succeeded without them. Otherwise returns
 * an error that names the machine that is still unreachable.
 */
export async function awaitReturn<V>(
  ctx: RunContext<V>,
  absence: Absence,
): Promise<'back' | 'needless' | KeelsonError> {
  const { clock, limits } = ctx.deps;
  const signal = AbortSignal.any([ctx.hard, ctx.cancel]);
  const away = new Map<HostId, string>(absence.hosts.map((host) => [host, 'no answer']));
  const names = absence.hosts.join(', ');
  absence.note(`waiting for ${names} to return`, 'important');

  async function look(host: HostId): Promise<void> {
    try {
      await rejoin(ctx, host, absence.note, signal);
      away.delete(host);
    } catch (error) {
      if (!isUnanswered(error) && !isStillStarting(error)) throw error;
      away.set(host, error.message);
    }
  }

  try {
    await clock.sleep(absence.pauseMs, signal);
    const waited = await waitFor<'back' | 'needless'>({
      until: async () => {
        const [needless] = await Promise.all([absence.needless?.() ?? false, ...[...away.keys()].map(look)]);
        if (needless) return { is: 'met', value: 'needless' };
        if (away.size === 0) return { is: 'met', value: 'back' };
        return { is: 'waiting', state: [...away].map(([host, because]) => `${host}: ${because}`).join('; ') };
      },
      everyMs: { from: 500, to: 2000 },
      deadlineMs: limits.hostReturnMs - absence.pauseMs,
      clock,
      signal,
    });
    if (waited.is === 'late') return stayedUnreachable([...away.keys()], limits.hostReturnMs, waited.state);
    if (away.size === 0) absence.note(`${names} is back`, 'important');
    return waited.value;
  } catch (error) {
    ctx.hard.throwIfAborted();
    const answered = error instanceof KeelsonError && error.code !== 'interrupted';
    if (!ctx.cancel.aborted || answered) throw error;
    return new KeelsonError(
      'interrupted',
      `interrupted while waiting for ${names} to return`,
      hostDetail([...away.keys()]),
    );
  }
}

/**
 * Errors of a machine that is still booting: sshd answers before NFS home directories or the directory service are available. `host.sudo` is not included, so
 * that a wrong password is not sent repeatedly.
 */
const STARTING: readonly ErrorCode[] = ['host.auth', 'host.shell'];
function isStillStarting(error: unknown): error is KeelsonError {
  return error instanceof KeelsonError && STARTING.includes(error.code);
}

function stayedUnreachable(hosts: readonly HostId[], hostReturnMs: number, output: string): KeelsonError {
  const seconds = Math.round(hostReturnMs / 1000);
  return new KeelsonError('step.host-lost', `${hosts.join(', ')} did not return within ${seconds} s`, {
    ...hostDetail(hosts),
    output,
  });
}

function hostDetail(hosts: readonly HostId[]): { host?: HostId } {
  const [host] = hosts;
  return host === undefined ? {} : { host };
}
