import { Secret } from '../../model/secret.ts';
import type { ReadCommand, WriteCommand } from '../../ports/command.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { Issuer } from '../../ports/issuer.ts';
import type { SimEtcd } from './etcd.ts';
import type { SimKube } from './kube.ts';
import type { SimMachine } from './machine.ts';

/** The parts of the simulation outside the machine that a command handler can use. */
export interface HandlerWorld {
  nowMs: () => number;
  /** Returns the simulated time in milliseconds since 1970. */
  wallMs: () => number;
  etcd: SimEtcd;
  kube: SimKube;
  /** Issues a certificate on behalf of a program on a machine, such as kubeadm. */
  issue: Issuer['issue'];
  reaches: (from: SimMachine, address: string) => boolean;
  /** Reboots the machine, as its systemd would. */
  virtualIpsOf: (machine: SimMachine) => readonly string[];
  reboot: (machine: SimMachine) => void;
  /** Whether the address belongs to another simulated machine that is unreachable from `from`. */
  away: (from: SimMachine, address: string) => boolean;
}

/** A pause in a long-running command: either simulated milliseconds, or a promise of real work that takes no simulated time. */
export type Pause = number | Promise<void>;

/** A long-running command. It runs up to its first `yield` at once, and the machine can lose power at any of them. */
export type Work = Generator<Pause, CommandResult>;

export type Command = ReadCommand | WriteCommand;
export type Handler = (machine: SimMachine, command: Command, world: HandlerWorld) => CommandResult;

export function ok(stdout = ''): CommandResult {
  return { exitCode: 0, stdout, stderr: '' };
}

export function fail(exitCode: number, stderr = ''): CommandResult {
  return { exitCode, stdout: '', stderr };
}

/** Returns a failed result with the message in stdout, for the commands that redirect stderr there. */
export function said(exitCode: number, text: string): CommandResult {
  return { ...fail(exitCode), stdout: `${text}\n` };
}

/** Returns ARGS from a command of the form `sh -c SCRIPT sh ARGS...`, which is how keelson runs its scripts. */
export function args(command: Command): readonly string[] {
  return command.argv.slice(4);
}

/**
 * Like `args`, but also handles a script that `withProgramsOf` has wrapped to use the programs in a directory. Returns that directory, if any, and ARGS. The wrapped
 * form is `sh -c SCRIPT sh FOLDER sh -c SCRIPT sh ARGS...`.
 */
export function argsWithPrograms({ argv }: Command): { folder: string | undefined; rest: readonly string[] } {
  const [shell, flag] = argv.slice(5);
  return shell === 'sh' && flag === '-c'
    ? { folder: argv[4], rest: argv.slice(9) }
    : { folder: undefined, rest: argv.slice(4) };
}

export function stdin(command: Command): string {
  return command.stdin instanceof Secret ? Secret.valueOf(command.stdin) : (command.stdin ?? '');
}

export function seconds(world: HandlerWorld): number {
  return world.wallMs() / 1000;
}

export function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

export function text(lines: readonly string[]): string {
  return lines.length === 0 ? '' : `${lines.join('\n')}\n`;
}
