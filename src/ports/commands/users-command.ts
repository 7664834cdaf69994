import { script, type WriteCommand, writeCommand } from '../command.ts';

const HOUR_MS = 3_600_000;

/** Runs a line of shell from cluster.yaml. A package manager prints much, so more output is allowed than usual. */
export function usersCommand(line: string): WriteCommand {
  return writeCommand('users-command', script('exec sh -c "$1" </dev/null', [line]), {
    mayBeLong: true,
    timeoutMs: HOUR_MS,
    outputLimit: 16 * 1024 * 1024,
  });
}
