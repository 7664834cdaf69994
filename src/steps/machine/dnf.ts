import { saidBy } from '../../diagnosis/apt-output.ts';
import { brokenRepositories, lockedBy } from '../../diagnosis/dnf-output.ts';
import { type Attempt, dnfFailure } from '../../diagnosis/package-failure.ts';
import type { WriteCommand } from '../../ports/command.ts';
import { dnf } from '../../ports/commands/software/dnf.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { OwnSource } from '../../state/software/package-source.ts';
import { LOCK_MS, LOOK_MS, noteSkipped, packageLockError } from './package-errors.ts';

/**
 * Installs packages with dnf, or runs another dnf command that downloads them. `own` is keelson's package source, or null if none of the packages comes from
 * it.
 */
export async function installWithDnf(
  ctx: StepContext,
  names: readonly string[],
  own: OwnSource | null = null,
  {
    doing = `installing ${names.join(', ')}`,
    command = dnf(names),
    os,
  }: { doing?: string; command?: WriteCommand; os?: Attempt['os'] } = {},
): Promise<void> {
  const result = await whenUnlocked(ctx, doing, command);
  const [{ exitCode }, said] = [result, saidBy(result)];
  if (exitCode !== 0) throw dnfFailure({ host: ctx.host.id, os, names, exitCode, said }, own);
  noteSkipped(ctx, 'dnf', brokenRepositories(said, own));
}

/** Runs dnf. While another program holds dnf's lock, this function logs that process, waits, and tries again. */
async function whenUnlocked(ctx: StepContext, doing: string, command: WriteCommand): Promise<CommandResult> {
  const end = ctx.clock.monotonicMs() + LOCK_MS;
  ctx.note(doing);
  for (let told = ''; ;) {
    const result = await ctx.host.run(command, ctx.signal);
    const other = result.exitCode === 0 ? null : lockedBy(saidBy(result));
    if (other === null) return result;
    const { who, pid } = other;
    if (ctx.clock.monotonicMs() >= end) throw packageLockError(ctx, 'dnf', who, pid, saidBy(result));
    if (who !== told) ctx.note(`waiting for ${who}, which has locked dnf`, 'important');
    told = who;
    await ctx.clock.sleep(LOOK_MS, ctx.idle);
  }
}
