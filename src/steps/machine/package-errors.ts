import type { BrokenRepository } from '../../diagnosis/apt-output.ts';
import { whyBroken } from '../../diagnosis/package-failure.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { PackageManager } from '../../state/software/lacking-programs.ts';

/** How long to wait while another program holds the lock of apt or dnf. A new machine often installs updates just after its first boot. */
export const LOCK_MS = 300_000;
export const LOOK_MS = 2_000;

/** Returns the error for a lock that is not released. `pid` is empty when the process that holds the lock is unknown. */
export function packageLockError(
  ctx: StepContext,
  manager: PackageManager,
  who: string,
  pid: string,
  said: string,
): KeelsonError {
  const host = ctx.host.id;
  return new KeelsonError('software.locked', `${who} on ${host} has kept ${manager} locked for five minutes`, {
    host,
    output: said,
    ...(pid === ''
      ? {}
      : {
          action: `Wait until it has ended, then run the same command again. To see what it does, run ps -fp ${pid} on ${host}.`,
        }),
  });
}

export function noteSkipped(ctx: StepContext, manager: PackageManager, broken: readonly BrokenRepository[]): void {
  for (const one of broken) ctx.note(`${manager} skips ${whyBroken(ctx.host.id, manager, one).message}`, 'important');
}
