import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { answerOf } from './answer.ts';
import type { Clock } from './clock.ts';
import type { BuilderName, ReadCommand, WriteCommand } from './command.ts';
import {
  fenceRaise,
  lockMark,
  lockRelease,
  lockState,
  lockTake,
  parseLockMark,
  parseLockState,
  STATE_DIRECTORY,
  stopUnits,
} from './commands/lock/lock.ts';
import { type CommandResult, type LockHost, type LockState, MARK_HOLDS_MS, type RunningUnit } from './host.ts';

/** Runs a command without the fencing wrapper. Only the lock's own commands may use this. */
export type RunRaw = (command: ReadCommand | WriteCommand, signal: AbortSignal) => Promise<CommandResult>;

const POLL_MS = 500;

/** Implements the lock with a machine's commands. Real machines and the simulation share this code. */
export function lockHostOver(id: HostId, run: RunRaw, clock: Clock): LockHost {
  async function must(command: WriteCommand, signal: AbortSignal): Promise<CommandResult> {
    const result = await run(command, signal);
    if (result.exitCode !== 0) throw failed(command.builder, result);
    return result;
  }

  function failed(builder: BuilderName, { exitCode, stdout, stderr }: CommandResult): KeelsonError {
    const message = `keelson could not manage its lock on ${id}: the command ${builder} ended with exit code ${exitCode}`;
    return new KeelsonError('host.command-failed', message, { host: id, output: stderr || stdout });
  }

  async function state(signal: AbortSignal): Promise<LockState> {
    const command = lockState();
    const result = await run(command, signal);
    try {
      return parseLockState(answerOf(command, result, id).stdout);
    } catch (error) {
      const { code, message, details } = asKeelsonError(error);
      throw new KeelsonError(code, `keelson cannot tell who holds the lock on ${id}: ${message}`, {
        ...details,
        action: `On ${id}, check memory, the number of processes and the disk of ${STATE_DIRECTORY}, then run the same command again.`,
      });
    }
  }

  async function settleUnits(deadlineMs: number, signal: AbortSignal): Promise<readonly RunningUnit[]> {
    const end = clock.monotonicMs() + deadlineMs;
    let units = (await state(signal)).units;
    while (units.some((u) => u.state === 'running') && clock.monotonicMs() < end) {
      await clock.sleep(POLL_MS, signal);
      units = (await state(signal)).units;
    }
    if (units.length > 0) await must(stopUnits(units.map((u) => u.name)), signal);
    return units;
  }

  return {
    id,
    state,
    mark: async (signal) => {
      const command = lockMark();
      const result = await run(command, signal);
      const mark = parseLockMark(answerOf(command, result, id).stdout);
      if (mark === null) throw failed(command.builder, result);
      return mark;
    },
    settleUnits,
    take: async (holder, insteadOf, signal) => {
      const result = await run(lockTake(holder, insteadOf), signal);
      if (result.exitCode === 0) return 'taken';
      if (result.exitCode === 10 || result.exitCode === 11) return parseLockState(result.stdout);
      const [code, why] = result.stderr.includes('Read-only file system')
        ? (['host.read-only', `the disk of ${STATE_DIRECTORY} is read-only`] as const)
        : (['host.command-failed', `the lock command ended with exit code ${result.exitCode}`] as const);
      const message = `keelson could not lock ${id} against other runs: ${why}`;
      throw new KeelsonError(code, message, { host: id, output: result.stderr });
    },
    release: async (runId, signal) => {
      await must(lockRelease(runId), signal);
    },
    raise: async (fence, from, signal) => {
      const result = await run(fenceRaise(fence, from), signal);
      if (result.exitCode === 10) return parseLockState(result.stdout);
      if (result.exitCode !== 0) throw failed('fence-raise', result);
      await clock.sleep(MARK_HOLDS_MS, signal);
      return 'raised';
    },
  };
}
