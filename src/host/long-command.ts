import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { shellFile } from '../model/shell-file.ts';
import { quote } from '../model/shell-word.ts';
import type { CommandResult } from '../ports/host.ts';
import type { WriteBinding } from '../ports/machine.ts';
import type { ShellRequest } from './remote-shell.ts';

/** Returns the name of a long command's systemd unit, without `.service`. `n` counts the long commands of the step, starting with 1. */
export function unitName(binding: WriteBinding, n: number): string {
  return `keelson-${binding.run}-${binding.step}${n === 1 ? '' : `-${n}`}`;
}

/** Returns the script that a long command's systemd unit runs, with the script's arguments. */
function unitScript({ outputLimit, timeoutMs, argv }: ShellRequest): string {
  const args = [String(Math.ceil(outputLimit / 512)), (timeoutMs / 1000).toFixed(1), ...argv];
  return `set -- ${args.map(quote).join(' ')}\n${shellFile(import.meta.url, './run-unit.sh')}\n`;
}

export function startUnit(unit: string, n: number, request: ShellRequest, stdin: Buffer): ShellRequest {
  const script = Buffer.from(unitScript(request));
  return {
    argv: ['sh', '-c', shellFile(import.meta.url, './start-unit.sh'), 'sh', unit, String(n), String(script.length)],
    stdin: Buffer.concat([script, stdin]),
    timeoutMs: 30_000,
    outputLimit: 64 * 1024,
  };
}

export function pollUnit(unit: string): ShellRequest {
  return {
    argv: ['sh', '-c', shellFile(import.meta.url, './poll-unit.sh'), 'sh', unit],
    timeoutMs: 15_000,
    outputLimit: 16 * 1024,
  };
}

export type UnitState = { is: 'running' } | { is: 'ended'; exitCode: number } | { is: 'gone' };

export function parsePoll(output: string): UnitState {
  const values = new Map(
    output.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
  const rc = values.get('rc');
  if (rc !== undefined && /^\d+$/.test(rc)) return { is: 'ended', exitCode: Number(rc) };
  if (values.get('LoadState') === 'not-found') return { is: 'gone' };
  const active = values.get('ActiveState');
  if (active === 'failed' || active === 'inactive' || values.get('SubState') === 'exited') {
    const status = Number(values.get('ExecMainStatus') ?? '0');
    const killed = values.get('ExecMainCode') === '2' || values.get('ExecMainCode') === '3';
    return { is: 'ended', exitCode: killed ? 128 + status : status };
  }
  return { is: 'running' };
}

export function collectUnit(unit: string, exitCode: number, outputLimit: number): ShellRequest {
  return {
    argv: [
      'sh',
      '-c',
      shellFile(import.meta.url, './collect-unit.sh'),
      'sh',
      unit,
      String(exitCode),
      String(outputLimit),
    ],
    timeoutMs: 30_000,
    outputLimit: outputLimit + 4096,
  };
}

export function unitGone(host: HostId, unit: string): KeelsonError {
  return new KeelsonError(
    'host.unreachable',
    `a command on ${host} was cut short: the machine was restarted, or somebody stopped the systemd unit ${unit}, which ran the command`,
    { host, action: 'Check that the machine is up, then run the same keelson command again.' },
  );
}

export function unitOverdue(host: HostId, request: ShellRequest, result: CommandResult): KeelsonError {
  return new KeelsonError(
    'host.command-late',
    `a command on ${host} did not end within ${request.timeoutMs / 1000} s and was stopped`,
    {
      host,
      output: result.stderr || result.stdout,
    },
  );
}
