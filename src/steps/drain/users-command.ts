import { KeelsonError } from '../../model/errors.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { StepContext } from '../../ports/step-context.ts';

/** Writes the output of a command from cluster.yaml to the journal. Throws if the command has failed. */
export function mustSucceed(ctx: StepContext, title: string, { exitCode, stdout, stderr }: CommandResult): void {
  const output = `${stdout}\n${stderr}`.trim();
  if (exitCode === 0) {
    if (output !== '') ctx.output(output);
    return;
  }
  const last = output.split('\n').at(-1) ?? '';
  const message = `the command of ${title} ended with exit code ${exitCode}${last === '' ? '' : `: ${last}`}`;
  throw new KeelsonError('upgrade.command', message, { output });
}

/** Returns a command of several lines as one line of a plan. */
export function oneLine(command: string): string {
  return command.trim().replaceAll(/\s*\n\s*/g, ' \\n ');
}
