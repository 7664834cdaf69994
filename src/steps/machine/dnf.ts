import { saidBy } from '../../diagnosis/apt-words.ts';
import { absentPackages, brokenRepositories, errorsIn, lockedBy, type OwnSource } from '../../diagnosis/dnf-words.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { WriteCommand } from '../../ports/command.ts';
import { dnf } from '../../ports/commands/software/dnf.ts';
import type { CommandResult } from '../../ports/host.ts';
import type { World } from '../../ports/world.ts';
import { cannotInstall, isKubernetes, keptAway, LOCK_MS, LOOK_MS, noteSkipped } from './package-errors.ts';

/**
 * Installs packages with dnf, or runs another dnf command that downloads them. `own` is keelson's package source, or null if none of the packages comes from
 * it.
 */
export async function installWithDnf(
  world: World,
  names: readonly string[],
  own: OwnSource | null = null,
  { doing, command }: { doing: string; command: WriteCommand } = {
    doing: `installing ${names.join(', ')}`,
    command: dnf(names),
  },
): Promise<void> {
  const result = await whenUnlocked(world, doing, command);
  const said = saidBy(result);
  const broken = brokenRepositories(said, own);
  if (result.exitCode === 0) return noteSkipped(world, 'dnf', broken);
  const absent = absentPackages(said);
  // If dnf did not find some packages, a broken repository is blamed only if one of them could come from that repository. Kubernetes' packages come from
  // keelson's own repository, and all other packages from the other repositories. Only keelson's repository has `file` set.
  const mayHave = (isOurs: boolean): boolean => absent.some((name) => isKubernetes(name) === isOurs);
  const guilty = absent.length === 0 ? broken : broken.filter(({ file }) => mayHave(file !== null));
  const message = `dnf on ${world.host.id} ended with exit code ${result.exitCode}: ${errorsIn(said)}`;
  throw (
    cannotInstall(world, 'dnf', { names, absent, guilty, said }) ??
    new KeelsonError('host.command-failed', message, { host: world.host.id, output: said })
  );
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
