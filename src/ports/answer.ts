import { KeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { plainText, withoutPasswords } from '../model/text.ts';
import type { ReadCommand } from './command.ts';
import type { CommandResult, ReadHost, ReadResult } from './host.ts';

/**
 * The output of a read command that exited with an expected code (one of its `answers`). Only the functions below return this output. So a caller can never
 * mistake the empty output of a failed command for “nothing is there”.
 */
export type Answer = CommandResult;

/** Returns the output of a read command. Throws `host.command-failed` when the exit code is not in the command's `answers`. */
export function answerOf(command: ReadCommand, result: ReadResult | undefined, host: HostId): Answer {
  if (result === undefined) throw new KeelsonError('internal', `${command.builder} gave no result`, { host });
  const said = result as CommandResult;
  if (command.answers.includes(said.exitCode)) return said;
  const why = plainText(withoutPasswords(said.stderr)).split('\n')[0]?.slice(0, 300) ?? '';
  throw new KeelsonError(
    'host.command-failed',
    `${command.builder} ended with exit code ${said.exitCode}${why === '' ? '' : `: ${why}`}`,
    { host, output: plainText(withoutPasswords(command.secret ? said.stderr : `${said.stdout}\n${said.stderr}`)) },
  );
}

/** Runs one read command on a machine. Rejects with the errors of {@link answerOf} and of the machine's `runAll`. */
export async function runRead(host: ReadHost, command: ReadCommand, signal: AbortSignal): Promise<Answer> {
  const [result] = await host.runAll([command], signal);
  return answerOf(command, result, host.id);
}

/** Runs several read commands on a machine, in one round trip. */
export async function askAll(
  host: ReadHost,
  commands: readonly ReadCommand[],
  signal: AbortSignal,
): Promise<readonly Answer[]> {
  const results = await host.runAll(commands, signal);
  return commands.map((command, n) => answerOf(command, results[n], host.id));
}

/** Returns the result of `look`, or null if its command has failed on the machine. This is for callers that poll, and can try again later. */
export async function ifAnswered<T>(look: Promise<T>): Promise<T | null> {
  try {
    return await look;
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'host.command-failed') return null;
    throw error;
  }
}
