import { parseJson } from '../../../model/fields.ts';
import type { RunId, StepId } from '../../../model/ids.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';
import type { LockHolder, LockMark, LockState, RunningUnit, Superseded } from '../../host.ts';

/** The directory with the fencing number. It must survive a reboot, because without the fencing number a previous lock holder could write again. */
export const STATE_DIRECTORY = '/var/lib/keelson';

/** Reads the fencing number, the lock's holder, the last write, and keelson's systemd units on the machine. */
export function lockState(directory = STATE_DIRECTORY): ReadCommand {
  return readCommand('lock-state', script(shellFile(import.meta.url, './lock-state.sh'), [directory]));
}

/**
 * Reads the fencing number and the run that holds the lock. The script uses only shell built-ins to be fast, because a run calls it before each write to etcd,
 * an API server or the vault.
 */
export function lockMark(directory = STATE_DIRECTORY): ReadCommand {
  const text = shellFile(import.meta.url, './lock-mark.sh');
  return readCommand('lock-mark', script(text, [directory]));
}

/** Returns null when `output` is not the complete output of {@link lockMark}. */
export function parseLockMark(output: string): LockMark | null {
  const found = /^(\d+) (\S*)\.\n$/.exec(output);
  return found === null ? null : { fence: Number(found[1]), run: found[2] === '' ? null : (found[2] as RunId) };
}

/**
 * Takes the lock if it is free, or held by the run `insteadOf`. `holder.fence` must also be higher than the fencing number stored on the machine. Always prints
 * the lock's state.
 * Exit codes: 0 if the lock was taken, 10 if another run holds it, 11 if `holder.fence` is too low.
 */
export function lockTake(holder: LockHolder, insteadOf: RunId | null, directory = STATE_DIRECTORY): WriteCommand {
  const text = shellFile(import.meta.url, './lock-take.sh');
  return writeCommand('lock-take', script(text, [directory, String(holder.fence), holder.run, insteadOf ?? '']), {
    stdin: `${holder.run}\n${JSON.stringify(holder)}\n`,
  });
}

/** Removes the lock if `run` holds it. */
export function lockRelease(run: RunId, directory = STATE_DIRECTORY): WriteCommand {
  const text = shellFile(import.meta.url, './lock-release.sh');
  return writeCommand('lock-release', script(text, [directory, run]));
}

/**
 * Raises the fencing number (never lowers it), removes the holder, and stops the commands of earlier runs that still run on the machine. If another run has
 * taken the lock since the number was read, the command changes nothing, prints the state, and exits with 10.
 */
export function fenceRaise(fence: number, from: Superseded, directory = STATE_DIRECTORY): WriteCommand {
  const text = shellFile(import.meta.url, './fence-raise.sh');
  const args = [directory, String(fence), from.run, String(from.seen)];
  return writeCommand('fence-raise', script(text, args), { timeoutMs: 60_000 });
}

/** Stops the transient systemd units of earlier runs, and removes their records. */
export function stopUnits(names: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './units-stop.sh');
  return writeCommand('units-stop', script(text, names), { timeoutMs: 120_000 });
}

function parseUnits(lines: readonly string[]): RunningUnit[] {
  const blocks = lines.join('\n').split(/\n\s*\n/);
  const found: RunningUnit[] = [];
  for (const block of blocks) {
    const value = new Map(
      block.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    );
    const name = value.get('Id');
    if (name === undefined || name === '') continue;
    const running =
      ['activating', 'deactivating', 'reloading'].includes(value.get('ActiveState') ?? '') ||
      value.get('SubState') === 'running';
    found.push(running ? { name, state: 'running' } : { name, state: 'ended', exitCode: exitCodeOf(value) });
  }
  return found;
}

// Returns a unit's exit code as a shell would: 128 + the signal's number for a killed process. systemd reports the bare number, with CLD_KILLED (2) or
// CLD_DUMPED (3).
function exitCodeOf(value: ReadonlyMap<string, string>): number {
  const status = Number(value.get('ExecMainStatus') ?? '0');
  return value.get('ExecMainCode') === '2' || value.get('ExecMainCode') === '3' ? 128 + status : status;
}

/** Parses the output of {@link lockState} and {@link lockTake}. */
export function parseLockState(output: string): LockState {
  let fence = 0;
  let holder: LockHolder | null = null;
  let last: LockState['last'] = null;
  const unitLines: string[] = [];
  for (const line of output.split('\n')) {
    const bar = line.indexOf('|');
    const value = line.slice(bar + 1);
    if (line.startsWith('fence|')) fence = Number.parseInt(value, 10) || 0;
    if (line.startsWith('unit|')) unitLines.push(value);
    if (line.startsWith('holder|')) holder = parseHolder(value);
    if (line.startsWith('last|')) last = parseLast(value);
  }
  return { fence, holder, last, units: parseUnits(unitLines) };
}

function parseHolder(base64: string): LockHolder | null {
  return parseJson(atob(base64).split('\n')[1] ?? '') as LockHolder | null;
}

function parseLast(line: string): LockState['last'] {
  const [fence, run, step, exit] = line.split(' ');
  if (fence === undefined || run === undefined || step === undefined) return null;
  const base = { fence: Number(fence), run: run as RunId, step: step as StepId };
  return exit === undefined || exit === '-' ? base : { ...base, exitCode: Number(exit) };
}
