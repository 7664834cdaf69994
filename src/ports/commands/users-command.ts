import { script, type WriteCommand, writeCommand } from '../command.ts';

const HOUR_MS = 3_600_000;

/** Runs a shell command from cluster.yaml. The output limit is higher than usual, because the command may run a package manager, which prints a lot. */
export function usersCommand(line: string): WriteCommand {
  return writeCommand('users-command', script('exec sh -c "$1" </dev/null', [line]), {
    mayBeLong: true,
    timeoutMs: HOUR_MS,
    outputLimit: 16 * 1024 * 1024,
  });
}
