import { KeelsonError } from '../../model/errors.ts';
import type { WriteCommand } from '../../ports/command.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { StepContext } from '../../ports/step-context.ts';

/** Runs a command that has to succeed. */
export async function runOrThrow(ctx: StepContext, command: WriteCommand): Promise<void> {
  await outputOrThrow(ctx, command);
}

/** Runs a command that has to succeed, and returns its output. */
export async function outputOrThrow(ctx: StepContext, command: WriteCommand): Promise<CommandResult> {
  const result = await ctx.host.run(command, ctx.signal);
  if (result.exitCode === 0) return result;
  const last = result.stderr.trim().split('\n').at(-1) ?? '';
  throw new KeelsonError(
    'host.command-failed',
    `${command.argv[0]} (${command.builder}) ended with exit code ${result.exitCode}${last === '' ? '' : `: ${last}`}`,
    {
      host: ctx.host.id,
      output: `${result.stdout}\n${result.stderr}`.trim(),
    },
  );
}
