import { saidBy } from '../../diagnosis/apt-words.ts';
import { brokenRepositories, lockedBy } from '../../diagnosis/dnf-words.ts';
import { type Attempt, dnfFailure } from '../../diagnosis/package-failure.ts';
import type { WriteCommand } from '../../ports/command.ts';
import { dnf } from '../../ports/commands/software/dnf.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { World } from '../../ports/world.ts';
import type { OwnSource } from '../../state/software/package-source.ts';
import { keptAway, LOCK_MS, LOOK_MS, noteSkipped } from './package-errors.ts';

/**
 * Installs packages with dnf, or runs another dnf command that downloads them. `own` is keelson's package source, or null if none of the packages comes from
 * it.
 */
export async function installWithDnf(
  world: World,
  names: readonly string[],
  own: OwnSource | null = null,
  {
    doing = `installing ${names.join(', ')}`,
    command = dnf(names),
    os,
  }: { doing?: string; command?: WriteCommand; os?: Attempt['os'] } = {},
): Promise<void> {
  const result = await whenUnlocked(world, doing, command);
  const [{ exitCode }, said] = [result, saidBy(result)];
  if (exitCode !== 0) throw dnfFailure({ host: world.host.id, os, names, exitCode, said }, own);
  noteSkipped(world, 'dnf', brokenRepositories(said, own));
}

/** Runs dnf. While another program holds dnf's lock, this function logs that process, waits, and tries again. */
async function whenUnlocked(world: World, doing: string, command: WriteCommand): Promise<CommandResult> {
  const end = world.clock.monotonicMs() + LOCK_MS;
  world.note(doing);
  for (let told = ''; ; ) {
    const result = await world.host.run(command, world.signal);
    const other = result.exitCode === 0 ? null : lockedBy(saidBy(result));
    if (other === null) return result;
    const { who, pid } = other;
    if (world.clock.monotonicMs() >= end) throw keptAway(world, 'dnf', who, pid, saidBy(result));
    if (who !== told) world.note(`waiting for ${who}, which has locked dnf`, 'important');
    told = who;
    await world.clock.sleep(LOOK_MS, world.idle);
  }
}
