import { shellFile } from '../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../command.ts';

const PROPERTIES =
  'Id,LoadState,ActiveState,SubState,UnitFileState,NeedDaemonReload,Job,ReloadResult,MainPID,NRestarts,ExecMainStartTimestampMonotonic,StateChangeTimestampMonotonic,ExecStart,FragmentPath,DropInPaths';

/**
 * Prints the state of systemd units, in this order:
 * - `clock=` and `uptime=`, both in seconds, so that monotonic times can be compared with the times of files
 * - `dropIn=UNIT|SETS|FILE` for each drop-in, from the lowest precedence to the highest, even if systemd has not read it yet. SETS is 1 if the drop-in sets
 *   ExecStart, otherwise 0.
 * - `argv=PID|BASE64` with the arguments of each unit's main process
 * - `former=PID|VERSION` for a kubelet whose binary was replaced after its start
 * - `worker=PID|TICKS` for each child of haproxy's main process, with the child's start in clock ticks since boot
 * - the output of `systemctl show`, with an empty line between the units
 */
export function units(names: readonly string[]): ReadCommand {
  const text = shellFile(import.meta.url, './units.sh');
  return readCommand('units', script(text, [PROPERTIES, ...names]));
}

/** Prints the last lines of a unit's journal from the past `seconds`, including systemd's own messages about the unit. */
export function serviceLog(unit: string, seconds: number): ReadCommand {
  const text = shellFile(import.meta.url, './service-log.sh');
  return readCommand('service-log', script(text, [unit, String(seconds)]));
}

/** The systemctl commands that keelson uses. `reload-or-restart` also starts a unit that does not run. */
export type SystemctlVerb =
  'daemon-reload' | 'enable' | 'disable' | 'start' | 'restart' | 'reload-or-restart' | 'reset-failed' | 'stop';

/**
 * Runs systemctl. Starts and restarts use `--no-block`, so that a hanging unit never holds the machine's lock file; the step itself waits for the unit.
 * `enable` skips systemd's reload, which takes 0.1 s. A step that enables a unit has also written the unit's files, and reloads systemd once for both changes.
 */
export function systemctl(verb: SystemctlVerb, names: readonly string[] = []): WriteCommand {
  const queued = verb === 'start' || verb === 'restart' || verb === 'reload-or-restart';
  const option = queued ? ['--no-block'] : verb === 'enable' ? ['--no-reload'] : [];
  const argv: [string, ...string[]] = ['systemctl', ...option, verb, ...names];
  return writeCommand('systemctl', argv, { mayBeLong: verb === 'stop', timeoutMs: verb === 'stop' ? 120_000 : 20_000 });
}
