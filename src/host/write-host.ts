import { KeelsonError } from '../model/errors.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import type { Clock } from '../ports/clock.ts';
import type { WriteCommand } from '../ports/command.ts';
import { stopUnits } from '../ports/commands/lock/lock.ts';
import type { CommandResult, ReadHost, WriteHost } from '../ports/host.ts';
import type { WriteBinding } from '../ports/machine.ts';
import type { Connection, ShellUse } from './connection.ts';
import { metFullDisk } from './disk-full.ts';
import { fenced } from './fence.ts';
import { collectUnit, parsePoll, pollUnit, startUnit, unitGone, unitName, unitOverdue } from './long-command.ts';
import { createPeers, type Delivery, type Peers } from './peers.ts';
import { putArtefact, request as scriptRequest } from './put-artefact.ts';
import { putFilesRequest } from './put-files.ts';
import type { ShellRequest } from './remote-shell.ts';
import { createUplink, type Uplink } from './uplink.ts';

/** The pauses between two polls of a long command. They are short at first, because most commands finish within a second. */
const POLL_MS = { first: 25, growth: 1.3, longest: 500, longestIfSlow: 10_000 };

/**
 * Returns the pause before the next poll. On a slow machine, polling takes CPU time away from the command. So the pause grows to four times the duration of
 * the last poll, but to at most a tenth of the time that the command has run.
 */
export function nextPause(last: { pauseMs: number; pollMs: number }, elapsedMs: number): number {
  const usual = Math.min(POLL_MS.longest, last.pauseMs * POLL_MS.growth);
  return Math.max(usual, Math.min(4 * last.pollMs, elapsedMs / 10, POLL_MS.longestIfSlow));
}
/** How long a command's systemd unit may take after its timeout: ten seconds to be killed, and a little more to report that. */
const OVERDUE_MS = 20_000;
/** `withPatience` extends a command's timeout for slow machines, but to at most a week. Node.js timers cannot be much longer. */
const LONGEST_MS = 7 * 86_400_000;

/** The state of file transfers, which all machines share. */
export interface Transfers {
  uplink: Uplink;
  peers: Peers;
}

export function createTransfers(clock: Clock): Transfers {
  return { uplink: createUplink(clock), peers: createPeers() };
}

export function createWriteHost(
  read: ReadHost,
  connection: Connection,
  binding: WriteBinding,
  stateDirectory: string,
  clock: Clock,
  patience = 1,
  { uplink, peers } = createTransfers(clock),
): WriteHost {
  const { id } = read;
  let longCommands = 0;

  async function raw(use: ShellUse, request: ShellRequest, signal: AbortSignal): Promise<CommandResult> {
    return one(await connection.run(use, [request], signal));
  }

  async function act(request: ShellRequest, signal: AbortSignal): Promise<CommandResult> {
    const fence = fenced(id, binding, stateDirectory, request.argv);
    return fence.resultOf(await raw('main', { ...request, argv: fence.argv }, signal));
  }

  const ask: Delivery['ask'] = (text, args, signal) => raw('main', scriptRequest(text, args), signal);

  async function runLong(command: WriteCommand, signal: AbortSignal): Promise<CommandResult> {
    longCommands += 1;
    const unit = unitName(binding, longCommands);
    try {
      const started = await act(startUnit(unit, longCommands, command, bytesOf(command.stdin)), signal);
      if (started.exitCode !== 0) {
        const failed = new KeelsonError(
          'host.command-failed',
          `keelson runs its command ${command.builder} in a systemd unit, but ${id} could not start that unit`,
          {
            host: id,
            output: started.stderr,
          },
        );
        throw metFullDisk(id, command.builder, started) ?? failed;
      }
      const begin = clock.monotonicMs();
      const exitCode = await waitForUnit(unit, command, begin, signal);
      const result = await act(collectUnit(unit, exitCode, command.outputLimit), signal);
      const late = clock.monotonicMs() - begin >= command.timeoutMs * 0.95;
      if ((exitCode === 124 || exitCode === 137) && late) throw unitOverdue(id, command, result);
      return result;
    } catch (error) {
      if (signal.aborted) await stop(unit);
      throw error;
    }
  }

  async function waitForUnit(unit: string, command: WriteCommand, begin: number, signal: AbortSignal): Promise<number> {
    let pause = POLL_MS.first;
    for (;;) {
      await clock.sleep(pause, signal);
      const asked = clock.monotonicMs();
      const state = parsePoll((await raw('main', pollUnit(unit), signal)).stdout);
      if (state.is === 'ended') return state.exitCode;
      if (state.is === 'gone') throw unitGone(id, unit);
      const now = clock.monotonicMs();
      if (now - begin > command.timeoutMs + OVERDUE_MS) {
        await stop(unit);
        throw new KeelsonError('host.command-late', `${command.builder} on ${id} did not end in time and was stopped`, {
          host: id,
        });
      }
      pause = nextPause({ pauseMs: pause, pollMs: now - asked }, now - begin);
    }
  }

  /**
   * Tries to stop a long command's systemd unit. If the machine does not answer now, the next run finds the unit.
   *
   * The stop command waits for the machine's lock file. Otherwise it could overtake a start command that is still running, and the unit would start afterwards.
   */
  async function stop(unit: string): Promise<void> {
    const patience = AbortSignal.timeout(15_000);
    await act(stopUnits([`${unit}.service`]), patience).catch(() => undefined);
  }

  return {
    ...read,
    run: async (command, signal) => {
      const result = await (command.mayBeLong
        ? runLong(withPatience(command, patience), signal)
        : act(command, signal));
      const full = metFullDisk(id, command.builder, result);
      if (full !== null) throw full;
      return result;
    },
    putFiles: async (files, signal) => {
      if (files.length === 0) return [];
      const put = putFilesRequest(id, files);
      return put.outcomeOf(await act(put.request, signal));
    },
    putArtefact: (artefact, signal) =>
      putArtefact(id, artefact, binding, `${stateDirectory}/artefacts`, {
        look: (use, request) => raw(use, request, signal),
        act: (request) => act(request, signal),
        clock,
        uplink,
        share: (delivery) => peers({ ...delivery, ask }, signal),
      }),
  };
}

export function withPatience<T extends { timeoutMs: number }>(command: T, patience: number): T {
  return patience === 1 ? command : { ...command, timeoutMs: Math.min(command.timeoutMs * patience, LONGEST_MS) };
}

export function one(results: readonly CommandResult[]): CommandResult {
  const [result] = results;
  if (result === undefined) throw new KeelsonError('internal', 'a command gave no result');
  return result;
}

function bytesOf(stdin: string | Secret | undefined): Buffer {
  return Buffer.from(stdin instanceof Secret ? reveal(stdin) : (stdin ?? ''));
}
